import type { Metric, Sample } from '@vivarium/platform'
import type { Instance } from '../runtime/instance.ts'

/** Metrics of an instance, each labelled with its application. */
export const instanceMetrics: readonly Metric<Instance>[] = [
  metric('processed_records_total', 'counter', 'Records processed.', ({ tasks }) =>
    Array.from(tasks.running.values(), ({ id, task }) => [{ task: id }, task.processed]),
  ),
  metric(
    'dropped_records_total',
    'counter',
    'Records dropped because they were late, from the future, or lacked a key or value.',
    ({ tasks }) =>
      [...tasks.running.values()].flatMap(({ id, task }) =>
        Object.entries(task.dropped).map(([reason, count]): Sample => [{ task: id, reason }, count]),
      ),
  ),
  metric(
    'lag_records',
    'gauge',
    'Consumer lag: unprocessed records in the input topics of a task.',
    ({ tasks }) =>
      [...tasks.running.values()].flatMap(({ id, queues }) =>
        queues.map(({ topic, endOffset, position }): Sample => {
          return [{ task: id, topic }, Math.max(0, endOffset - position)]
        }),
      ),
  ),
  metric('stream_time_ms', 'gauge', 'Largest timestamp seen.', ({ tasks }) =>
    Array.from(tasks.running.values(), ({ id, task }) => [{ task: id }, task.streamTimeMs]),
  ),
  metric('watermark_ms', 'gauge', 'Watermark of a task: the lowest watermark of its inputs.', ({ tasks }) =>
    [...tasks.running.values()].flatMap(({ id, time: { watermark } }): Sample[] =>
      watermark === null ? [] : [[{ task: id }, watermark.timeMs]],
    ),
  ),
  metric(
    'watermark_held_by',
    'gauge',
    'Always 1. The labels name the input that holds back the watermark of a task.',
    ({ tasks }) =>
      [...tasks.running.values()].flatMap(({ id, time: { watermark } }): Sample[] =>
        watermark === null
          ? []
          : [[{ task: id, topic: watermark.topic, upstream_task: watermark.upstreamTask ?? '' }, 1]],
      ),
  ),
  metric('commits_total', 'counter', 'Commits.', ({ commits }) => [[{}, commits]]),
  metric('restored_records_total', 'counter', 'Records read to restore state.', ({ states }) => [
    [{}, states.restoredRecords],
  ]),
  metric(
    'restore_remaining_records',
    'gauge',
    'Records still to be restored before a task can start.',
    ({ states }) =>
      states.progress.map(({ store, partition, position, end }) => [{ store, partition }, end - position]),
  ),
]

function metric(
  name: string,
  kind: Metric<Instance>['kind'],
  about: string,
  read: (instance: Instance) => readonly Sample[],
): Metric<Instance> {
  return {
    name: `vivarium_streams_${name}`,
    kind,
    about,
    read: instance => {
      const application = instance.topology.applicationId
      return read(instance).map(([labels, value]) => [{ application, ...labels }, value])
    },
  }
}
