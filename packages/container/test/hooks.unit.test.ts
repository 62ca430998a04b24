import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type Acl, Admin } from '@vivarium/kafka-client'
import { type Scene, simulated } from '../../test-support/src/simulation/client-scene.ts'
import type { Item } from '../src/tasks/declaration.ts'
import { prepareRelease } from '../src/tasks/hooks.ts'
import { prepareResize } from '../src/tasks/prepare-resize.ts'
import { provision } from '../src/tasks/provision.ts'
import { Release } from '../src/tasks/release.ts'
import type { TaskContext } from '../src/tasks/task.ts'
import { refusalsOf } from '../src/tasks/unsafe-changes.ts'
import { reasonToKeepAcl } from '../src/tasks/unsafe-removals.ts'

/** A context in which every command succeeds without doing anything. */
const contextOf = (scene: Scene, env: TaskContext['env']): TaskContext => ({
  env: { BROKER_COUNT: '1', ...env },
  connect: async () => scene.connect(),
  connectZooKeeper: () => Promise.reject(new Error('these tests have no ZooKeeper client')),
  runCommand: async () => 0,
  hasPod: async () => false,
  report: () => {},
})

test(
  'a broker that still has a replica is not removed, even if its drain has reported success',
  simulated(async scene => {
    await scene.topicWith('orders', 1)
    await assert.rejects(prepareResize(contextOf(scene, {})), /replicas remain/)
  }),
)

test('provisioning records an item before it creates it, so that an interrupted run forgets none', t =>
  simulated(async scene => {
    const quotas = [{ user: 'billing', limits: { producer_byte_rate: 1e6 } }]
    const remember = t.mock.fn(async (_items: readonly Item[]) => {})
    t.mock.method(Admin.prototype, 'alterClientQuotas', () => Promise.reject(new Error('interrupted')))
    const history = { declaredBefore: [], remember, untilBrokersAreUpdated: async () => {} }
    await assert.rejects(
      provision(contextOf(scene, { PROVISION: JSON.stringify({ quotas }) }), history),
      /interrupted/,
    )
    assert.partialDeepStrictEqual(remember.mock.calls[0]?.arguments[0], [{ kind: 'quota' }])
  })())

test('a refused change of a release creates no Secret, and is not marked as prepared', async t => {
  const write = t.mock.fn()
  const oldClaims = [{ metadata: { name: 'data-zookeeper-0' } }]
  const list = async (resource: string) => (resource === 'persistentvolumeclaims' ? oldClaims : [])
  const release = {
    desired: {
      prefix: '',
      ensembleSize: 3,
      drainOnScaleDown: true,
      generatedSecrets: [{ name: 'admin', key: 'password' }],
    },
    namespace: { list, get: async () => null, create: write },
    nameOf: (component: string) => component,
    deleteEarlierJobs: async () => {},
    state: async () => ({}),
    remember: write,
  }
  await assert.rejects(prepareRelease({} as TaskContext, release as never), /keep the size of the ensemble/)
  assert.equal(write.mock.callCount(), 0)
})

test('provisioning never removes a denial, even if resources without ACLs are closed', () => {
  assert.equal(reasonToKeepAcl({ permissionType: 'ALLOW' } as Acl, [], false), null)
  assert.equal(
    reasonToKeepAcl({ permissionType: 'DENY' } as Acl, [], false),
    'removing a denial can widen access',
  )
})

test('a repeated Job creates no second Secret, and keeps the result of the rebalance', async t => {
  const write = t.mock.fn()
  const generatedSecrets = [{ name: 'admin', key: 'password' }]
  const release = {
    desired: {
      prefix: '',
      revision: '2',
      brokers: 0,
      drainOnScaleDown: true,
      rebalanceOnScaleUp: true,
      generatedSecrets,
      warnings: [],
    },
    namespace: {
      list: async () => [],
      get: async () => ({ metadata: {} }),
      patch: async () => {},
      create: write,
    },
    nameOf: (component: string) => component,
    deleteEarlierJobs: async () => {},
    state: async () => ({ prepared: '2', resized: '2' }),
    remember: write,
  }
  await prepareRelease({ report: () => {} } as never, release as never)
  assert.equal(write.mock.callCount(), 0)
})

test('a first installation is marked as rebalanced, because Helm runs no rebalance Job for it', async t => {
  const remember = t.mock.fn(async (_state: object) => {})
  const release = {
    desired: {
      prefix: '',
      revision: '1',
      ensembleSize: 3,
      brokers: 3,
      drainOnScaleDown: true,
      rebalanceOnScaleUp: true,
      generatedSecrets: [],
      warnings: [],
    },
    namespace: { list: async () => [], get: async () => null },
    nameOf: (component: string) => component,
    deleteEarlierJobs: async () => {},
    state: async () => ({}),
    remember,
  }
  await prepareRelease({ report: () => {} } as never, release as never)
  assert.partialDeepStrictEqual(remember.mock.calls.at(-1)!.arguments[0], { prepared: '1', resized: '1' })
})

test('Helm is recognised under the name of any program that embeds it, and other installers are not', async t => {
  const desired = {
    ...{ name: 'kafka', chart: 'vivarium', prefix: '', revision: '1', protocol: '', adminSecret: '' },
    ...{ ensembleSize: 3, brokers: 3, storage: {}, generatedSecrets: [], warnings: [] },
    ...{ plainNames: null, drainOnScaleDown: true, rebalanceOnScaleUp: true },
  }
  const annotation = { 'f:metadata': { 'f:annotations': { 'f:meta.helm.sh/release-name': {} } } }
  const controller = { manager: 'kube-controller-manager' }
  const isHelm = (creator: string, annotator: string) => {
    const release = new Release({ env: { JOB: 'job', VIVARIUM_RELEASE: JSON.stringify(desired) } } as never)
    t.mock.method(release.namespace, 'get', async (resource: string) => {
      const owner = resource === 'jobs' ? { manager: creator } : { manager: annotator, fieldsV1: annotation }
      return { metadata: { managedFields: [owner, controller] } }
    })
    return release.isRunByHelm()
  }
  const terraform = 'terraform-provider-helm_v2.17.0_x5'
  assert.equal(await isHelm(terraform, terraform), true)
  assert.equal(await isHelm('helm-controller', terraform), true)
  assert.equal(await isHelm('argocd-controller', 'helm'), false)
  assert.equal(await isHelm('kubectl-client-side-apply', 'helm'), false)
})

test('volumes without servers are started only with the recorded size, whatever removed servers have left', () => {
  const claims = [0, 1, 2, 3, 4].map(ordinal => `data-zookeeper-${ordinal}`)
  const refusalsFor = (ensembleSize: number) =>
    refusalsOf({ prefix: '', plainNames: true, ensembleSize, brokers: 0 } as never, {
      statefulSets: [],
      claims,
      ensembleSize: '3',
    })
  assert.deepEqual(refusalsFor(3), [])
  for (const size of [1, 5]) assert.match(refusalsFor(size).join(), /had 3 servers/)
})
