import type { Operator } from '../topology.ts'

/** Forwards the records that its input, a windowed aggregation, drops as late. Ignores the input's results. */
export const lateRecords: Operator = {
  type: 'late',
  build: (task, next, node) => {
    task.onLate(node.inputs[0]!, next)
    return [() => {}]
  },
}
