// Helpers for the test topic `t` in the simulated cluster of the backup tests.
import { Producer } from '@vivarium/kafka-client'
import type { Stage } from './backup-stage.ts'

export const at = (offset: number, partition = 0) => ({ topic: 't', partition, offset })
const tiered = { 'remote.storage.enable': 'true', 'local.retention.bytes': '0', 'retention.ms': '-1' }
export const create = (on: Stage, configs = {}, partitions = 1) =>
  on.run(on.admin.createTopics([{ name: 't', partitions, configs }]))

/** Writes each record as a batch of its own. */
export async function write(
  on: Stage,
  count: number,
  record = (n: number): { key?: string; value: string | null } => ({ value: `${n}`.padEnd(200) }),
) {
  const producer = new Producer(on.cluster)
  for (let n = 0; n < count; n++) await on.run(producer.send([{ topic: 't', partition: 0, ...record(n) }]))
}

export async function restartAll({ brokers, world }: Stage, how: 'kill' | 'losePower' = 'kill') {
  for (const broker of brokers) broker[how]()
  for (const broker of brokers) broker.boot()
  await world.until('all are back', 60_000, () => brokers.every(({ isServing }) => isServing))
  await world.pass(3_000)
}

/** Creates the topic with 60 records, of which half are only in remote storage. */
export async function createTiered(source: Stage) {
  await create(source, tiered)
  await write(source, 60)
  await source.world.until('records are only remote', 60_000, () =>
    source.brokers.every(({ broker }) => broker!.replicas.partition('t', 0)!.log.localLogStartOffset > 30),
  )
}
