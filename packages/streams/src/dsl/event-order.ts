// Makes joins with tables, and tables with an expiry, follow event time behind a repartition.
import { bytes, type Format } from '../formats.ts'
import { optional } from '../operators/history.ts'
import type { TableAhead } from '../operators/table-join.ts'
import { withWaiting } from '../operators/waiting.ts'
import { cloned } from '../serdes/cloned.ts'
import type { Node, Operator } from '../step.ts'
import { isRepartitioned } from '../watermarks/domains.ts'
import { enableSendingOldValues, type Flow, plainText } from './builder.ts'

/** A join sees the earlier row for records that are at most this far behind its watermark. */
const maxDisorderMs = 60_000

/** The inputs of the aggregations and `toTable` steps that sort their records as soon as a join needs that. */
const unsorted = new WeakMap<Node, Flow>()

function waiting(
  operator: Operator,
  name: string,
  flow: Flow,
  waitsFor: 'table' | 'earlier records',
): Operator {
  const raw = bytes as Format<unknown>
  const spec = flow.builder.store(`${name}.waiting`, 'key-value', raw, raw, { isAuxiliary: true })
  return withWaiting(operator, { waitsFor, spec, key: flow.key ?? plainText, value: formatOf(flow, name) })
}

function formatOf({ builder, value }: Flow, name: string): Format<unknown> {
  return value === null ? cloned : builder.formats.forValues(value, name)
}

/** Gives the step `name` the records of `flow` in the order of their timestamps, if a repartition has mixed them. */
export function inEventOrder(operator: Operator, name: string, flow: Flow): Operator {
  return isRepartitioned(flow.node) ? waiting(operator, name, flow, 'earlier records') : operator
}

export function sortIfJoined(table: Node, input: Flow): void {
  if (table.operator.waitsFor === undefined && !table.operator.keepsHistory) unsorted.set(table, input)
}

function sortTablesOf(node: Node): void {
  const input = unsorted.get(node)
  if (input !== undefined) node.operator = inEventOrder(node.operator, node.name, input)
  unsorted.delete(node)
  if (node.operator.stores === undefined) for (const parent of node.inputs) sortTablesOf(parent)
}

/** Whether the changes of a table are out of order on a backlog, even after `sortTablesOf`. */
function staysUnsorted(node: Node): boolean {
  const { stores, joinsTables, waitsFor } = node.operator
  if (stores === undefined && !joinsTables) return node.inputs.some(staysUnsorted)
  return waitsFor === undefined && isRepartitioned(node)
}

/** Builds the join of a stream with a table. */
export function lookingUp(
  name: string,
  stream: Flow,
  table: Flow,
  join: (ahead: TableAhead | null) => Operator,
): Operator {
  // Without a repartition, the task takes the records of both topics in the order of their timestamps.
  if (!isRepartitioned(stream.node) && !isRepartitioned(table.node)) return join(null)
  if (hasHistory(table.node)) return waiting(join(null), name, stream, 'table')
  sortTablesOf(table.node)
  enableSendingOldValues(table.node)
  const replaced = stream.builder.store(`${name}.replaced`, 'series', stream.key!, cloned, {
    value: optional(formatOf(table, name)),
    retentionMs: maxDisorderMs,
    isAuxiliary: true,
  })
  return waiting(join({ replaced, isUnsorted: staysUnsorted(table.node) }), name, stream, 'table')
}

function hasHistory({ operator, inputs }: Node): boolean {
  return operator.keepsHistory === true || (operator.takesOutdated === true && hasHistory(inputs[0]!))
}
