import { ByteWriter } from '@vivarium/bytes'
import {
  type Acl,
  checkVersionRequest,
  deleteRequest,
  encode,
  errorCode,
  errorName,
  getDataRequest,
  type MultiOp,
  type MultiResult,
  opCode,
  type Stat,
  setDataRequest,
  writeMultiRequest,
  ZooKeeperError,
} from '@vivarium/zookeeper-protocol'
import { bytesOf, checkChoice, checkPath, checkVersion, describe } from './arguments.ts'
import type { ClientLog } from './client-log.ts'
import { type CreateOptions, creation } from './create.ts'
import { warnOfUnknownOptions } from './option-names.ts'

/** An operation of a multi. */
export type Operation =
  | {
      op: 'create'
      path: string
      data?: Buffer | string | null
      mode?: CreateOptions['mode']
      acl?: readonly Acl[]
      ttlMs?: number
      /** @internal See `CreateOptions`. */
      isOfRecipe?: boolean | undefined
    }
  | { op: 'delete'; path: string; version?: number }
  | { op: 'setData'; path: string; data: Buffer | string | null; version?: number }
  | { op: 'check'; path: string; version?: number }

/** The result of an operation: the path, with its sequence number if it has one, and the new stat. */
export interface OperationResult {
  op: Operation['op']
  path: string
  stat: Stat | null
}

/**
 * A multi failed, so none of its operations was applied. `errors` has an error code for each operation; the
 * code is 0 for the operations before the failed operation.
 */
export class MultiError extends ZooKeeperError {
  override name = 'MultiError'
  readonly errors: readonly number[]
  /** Index of the failed operation. */
  readonly failedIndex: number

  constructor(errors: readonly number[], operations: readonly Operation[]) {
    const index = errors.findIndex(code => code !== errorCode.OK && code !== errorCode.RUNTIMEINCONSISTENCY)
    const failedIndex = index === -1 ? errors.findIndex(code => code !== errorCode.OK) : index
    const failed = operations[failedIndex]
    super(errors[failedIndex] ?? errorCode.SYSTEMERROR, failed?.path ?? null, {
      detail: `operation ${failedIndex + 1} of ${errors.length} (${failed?.op}) failed, so none was applied: ${errors.map(errorName).join(', ')}`,
    })
    this.errors = errors
    this.failedIndex = failedIndex
  }
}

const operationFields = {
  op: true,
  isOfRecipe: true,
  path: true,
  data: true,
  version: true,
  mode: true,
  acl: true,
  ttlMs: true,
}

/** Throws unless each operation is of a known kind, and warns of unknown fields. */
export function checkOperations(log: ClientLog, operations: readonly Operation[]): void {
  if (!Array.isArray(operations))
    throw new TypeError(
      `multi takes a list of operations such as [{ op: 'delete', path: '/a' }], not ${describe(operations)}. That is transaction() in Curator and node-zookeeper-client`,
    )
  for (const [index, operation] of operations.entries()) {
    checkChoice(operation?.op, ['create', 'delete', 'setData', 'check'], `op of operation ${index + 1}`)
    warnOfUnknownOptions(log, `the operation ${operation.op} of multi`, operation, operationFields)
  }
}

/** Encodes a multi request. `full` adds the chroot to a path. Servers before ZooKeeper 3.5 lack `create2`. */
export function multiBody(
  operations: readonly Operation[],
  full: (path: string) => string,
  lacksCreate2 = false,
): Buffer {
  const writer = new ByteWriter(64 * operations.length + 16)
  writeMultiRequest(
    writer,
    operations.map(operation => {
      const { type, body } = encodeOperation(operation, full)
      return { type: type === opCode.create2 && lacksCreate2 ? opCode.create : type, body }
    }),
  )
  return writer.written()
}

function encodeOperation(operation: Operation, full: (path: string) => string): MultiOp {
  const { path } = operation
  if (operation.op === 'create') {
    const { op, body } = creation(path, operation.data ?? null, operation, full)
    return { type: op, body }
  }
  checkPath(path)
  const target = { path: full(path), version: operation.version ?? -1 }
  checkVersion(target.version, path)
  switch (operation.op) {
    case 'delete':
      return { type: opCode.delete, body: encode(deleteRequest, target) }
    case 'check':
      return { type: opCode.check, body: encode(checkVersionRequest, target) }
    case 'setData':
      return {
        type: opCode.setData,
        body: encode(setDataRequest, { ...target, data: bytesOf(operation.data, path) }),
      }
  }
}

/** Converts the results of a multi, or throws a MultiError. `own` removes the chroot from a path. */
export function multiResults(
  operations: readonly Operation[],
  results: readonly MultiResult[],
  own: (path: string) => string,
): OperationResult[] {
  if (results.some(result => result.type === -1)) {
    throw new MultiError(
      results.map(result => (result.type === -1 ? result.err : errorCode.OK)),
      operations,
    )
  }
  return operations.map(({ op, path }, index) => {
    const result = results[index]
    const created = result !== undefined && 'path' in result ? own(result.path) : path
    return { op, path: created, stat: result !== undefined && 'stat' in result ? result.stat : null }
  })
}

/** The content of a znode. The data is null if the znode was created without any. */
export interface Znode {
  data: Buffer | null
  stat: Stat
}

/** Encodes a multiRead request for the data of znodes. The paths must include the chroot. */
export function multiReadBody(paths: readonly string[]): Buffer {
  const writer = new ByteWriter(64 * paths.length + 16)
  const reads = paths.map(path => ({
    type: opCode.getData,
    body: encode(getDataRequest, { path, watch: false }),
  }))
  writeMultiRequest(writer, reads)
  return writer.written()
}

/** Converts the results of a multiRead. A missing znode is null; any other failure is thrown. */
export function multiReadResults(
  paths: readonly string[],
  results: readonly MultiResult[],
): (Znode | null)[] {
  return paths.map((path, index) => {
    const result = results[index]
    if (result !== undefined && 'data' in result)
      return { data: result.data && Buffer.from(result.data), stat: result.stat }
    const code = result?.type === -1 ? result.err : errorCode.MARSHALLINGERROR
    if (code !== errorCode.NONODE) throw new ZooKeeperError(code, path)
    return null
  })
}
