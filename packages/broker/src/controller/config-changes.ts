// Acts on changes of the settings that elections depend on.
import { ControlBatch } from './control-batch.ts'
import type { ControllerContext } from './controller-context.ts'
import type { Deciding } from './effects.ts'
import { bringAllOnline } from './partition-states.ts'
import { resumeReassignments } from './reassignment.ts'
import { noteLoweredMinIsr } from './replica-states.ts'

export function* minIsrChanged(context: ControllerContext, topic: string): Deciding<void> {
  const batch = new ControlBatch(context)
  yield* noteLoweredMinIsr(context, batch, context.partitionsOf(topic))
  yield* batch.flush()
}

export function* retryElections(context: ControllerContext): Deciding<void> {
  const batch = new ControlBatch(context)
  yield* bringAllOnline(context, batch)
  yield* batch.flush()
  // A reassignment waits if none of its replicas could lead.
  yield* resumeReassignments(context)
}
