import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { EnsembleMembers } from '../src/tasks/ensemble-members.ts'
import type { Release, StatefulSet } from '../src/tasks/release.ts'
import { EnsembleResize } from '../src/tasks/resize-ensemble.ts'
import type { TaskContext } from '../src/tasks/task.ts'

/** Grows an ensemble from one server to three, and notes the steps. The server `stuckId` never gets the data. */
async function grow(t: TestContext, steps: string[], stuckId: number | null = null): Promise<void> {
  const servers = { metadata: { name: 'zookeeper' }, spec: { replicas: 1 } }
  const record = { password: 'secret', members: ['server.1=zookeeper-0:2888:3888'], isActive: true }
  const resources: Record<string, object> = {
    secrets: { data: { record: btoa(JSON.stringify(record)) } },
    statefulsets: servers,
  }
  const release = {
    desired: { ensembleSize: 3, image: 'vivarium' },
    nameOf: (component: string) => component,
    remember: async () => {},
    namespace: {
      get: async (resource: string) => resources[resource] ?? null,
      patch: async () => true,
      async patchManifest(_resource: string, _name: string, { spec }: typeof servers) {
        servers.spec.replicas = spec.replicas
        steps.push(`pod ${spec.replicas} starts`)
      },
    },
  }
  const members = EnsembleMembers.prototype
  t.mock.method(members, 'size', async () => 1)
  t.mock.method(members, 'demandHealthy', async () => {})
  t.mock.method(members, 'change', async (_from: number, id: number) => void steps.push(`${id} votes`))
  t.mock.method(members, 'problemWith', async (id: number) => {
    if (id === stuckId) return 'it does not serve'
    steps.push(`${id} has the data`)
    return null
  })
  const env = { ZOOKEEPER_HOST: 'zookeeper-{ordinal}', ZOOKEEPER_PORTS: '2888:3888' }
  const context = { env, report() {} } as unknown as TaskContext
  const resize = await EnsembleResize.plan(context, release as unknown as Release, servers as StatefulSet)
  await resize!.run()
}

const stepsOf = (id: number) => [`pod ${id} starts`, `${id} has the data`, `${id} votes`]

test('new servers join one at a time, and each votes only after it has the data', async t => {
  const steps: string[] = []
  await grow(t, steps)
  assert.deepEqual(steps, [...stepsOf(2), ...stepsOf(3)])
})

test('a new server that does not get the data never votes', async t => {
  const steps: string[] = []
  await assert.rejects(grow(t, steps, 3), /zookeeper-2 has not joined the ensemble/)
  assert.deepEqual(steps, [...stepsOf(2), 'pod 3 starts'])
})
