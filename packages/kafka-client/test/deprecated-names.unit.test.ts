// The only file that may import deprecated names. Most are the functions behind `Admin`, and `npm run api`
// checks their types.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  changeConfigs,
  commitOffsets,
  committedOffsets,
  createTopics,
  deleteGroup,
  deleteTopics,
  describeConfigs,
  describeGroup,
  electPreferredLeaders,
  listConfiguredGroups,
  listGroups,
  listShareGroups,
  moveReplicas,
  offsetsOf,
  resetShareGroup,
  runningMoves,
} from '../src/index.ts'
import { simulated } from './simulated.ts'

test(
  'the deprecated admin functions, such as changeConfigs and moveReplicas, still work',
  simulated(async ({ admin, cluster }) => {
    const partition = { topic: 'a', partition: 0 }
    await createTopics(cluster, [{ name: 'a', partitions: 1 }])
    await changeConfigs(cluster, { type: 'topic', name: 'a' }, { 'retention.ms': '7' })
    const [retention] = await describeConfigs(cluster, { type: 'topic', name: 'a' }, ['retention.ms'])
    assert.equal(retention!.value, '7')
    await moveReplicas(cluster, [{ ...partition, replicas: [1] }])
    assert.deepEqual(await runningMoves(cluster), [])
    await electPreferredLeaders(cluster, [partition])
    await assert.rejects(electPreferredLeaders(cluster, [{ topic: 'a', partition: 5 }]), /UNKNOWN_TOPIC/)

    const ends = await offsetsOf(cluster, [partition], 'latest')
    await commitOffsets(cluster, ends, { groupId: 'readers' })
    await resetShareGroup(cluster, 'workers', ends)
    assert.equal((await committedOffsets(cluster, 'readers', null))[0]!.offset, 0)
    assert.deepEqual(await listGroups(cluster), ['readers', 'workers'])
    assert.deepEqual(await listShareGroups(cluster), ['workers'])
    await changeConfigs(
      cluster,
      { type: 'group', name: 'workers' },
      { 'share.auto.offset.reset': 'earliest' },
    )
    assert.deepEqual(await listConfiguredGroups(cluster), ['workers'])
    await deleteGroup(cluster, 'readers')
    assert.equal((await describeGroup(cluster, 'readers')).state, 'Dead')
    await deleteTopics(cluster, ['a'])
    assert.deepEqual(await admin.listTopics(), [])
  }),
)
