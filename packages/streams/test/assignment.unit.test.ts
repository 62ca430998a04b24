import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fc } from '../../test-support/src/fast-check.ts'
import { assignTasks, type TaskAssignment, type Worker } from '../src/runtime/assignment.ts'

const tasks = Array.from({ length: 6 }, (_, i) => `0_${i}`)

function worker(name: string, of: Partial<Worker> = {}): Worker {
  return { memberId: name, processId: name, owned: [], held: [], ready: [], ...of }
}

/** The same workers once they run their assigned tasks, and their warm-up replicas have caught up. */
function later(workers: readonly Worker[], assigned: ReadonlyMap<string, TaskAssignment>): Worker[] {
  return workers.map(({ memberId, processId }) => {
    const { active, standby, warmup } = assigned.get(memberId)!
    const held = [...active, ...standby, ...warmup]
    return { memberId, processId, owned: active, held, ready: held }
  })
}

test('a new instance gets a stateful task only when it has caught up with its state', () => {
  const workers = [worker('a', { owned: tasks, held: tasks, ready: tasks }), worker('b')]
  const first = assignTasks(tasks, workers, 0, () => true)
  assert.deepEqual(first.get('a')!.active.toSorted(), tasks)
  assert.deepEqual(first.get('b'), { active: [], standby: [], warmup: ['0_3', '0_4'] })

  const second = assignTasks(tasks, later(workers, first), 0, () => true)
  assert.deepEqual(second.get('b')!.active, ['0_3', '0_4'])
  assert.equal(second.get('b')!.warmup.length, 1)
})

test('stateless tasks move immediately', () => {
  const workers = [worker('a', { owned: tasks, ready: tasks }), worker('b')]
  const assigned = assignTasks(tasks, workers, 0, () => false)
  assert.equal(assigned.get('b')!.active.length, 3)
})

test('an instance with a standby replica takes over the task of an instance that has left', () => {
  const ready = ['0_4', '0_5']
  const assigned = assignTasks(
    ['0_4', '0_5'],
    [worker('b'), worker('c', { held: ready, ready })],
    0,
    () => true,
  )
  assert.deepEqual(assigned.get('c')!.active.toSorted(), ready)
})

test('standby replicas go to other racks, as long as there are any', () => {
  const held = { held: tasks, ready: tasks }
  const workers = [
    worker('a', { rack: 'west', owned: tasks.slice(0, 2), ...held }),
    worker('b', { rack: 'west', owned: tasks.slice(2, 4), ...held }),
    worker('c', { rack: 'east', owned: tasks.slice(4) }),
  ]
  const assigned = assignTasks(tasks, workers, 1, () => true)
  assert.deepEqual(assigned.get('c')!.standby, tasks.slice(0, 4))
  assert.equal(assigned.get('a')!.standby.length + assigned.get('b')!.standby.length, 2)
})

test('after instances join and leave, tasks end up evenly spread, and no task waits while an instance is ready for it', async () => {
  const names = fc.uniqueArray(fc.constantFrom('a', 'b', 'c', 'd'), { minLength: 1 })
  await fc.assert(
    fc.property(fc.array(names, { minLength: 1, maxLength: 4 }), fc.nat(1), (groups, standbys) => {
      let known: Worker[] = []
      for (const group of groups) {
        let workers = group.map(name => known.find(({ memberId }) => memberId === name) ?? worker(name))
        for (let round = 0; round <= tasks.length; round++) {
          const assigned = assignTasks(tasks, workers, standbys, () => true)
          for (const task of tasks) {
            const owners = workers.filter(({ memberId }) => assigned.get(memberId)!.active.includes(task))
            assert.equal(owners.length, 1)
            const isReadySomewhere = workers.some(({ ready }) => ready.includes(task))
            assert.ok(!isReadySomewhere || owners[0]!.ready.includes(task), `${task} waits for its state`)
          }
          workers = later(workers, assigned)
        }
        const shares = workers.map(({ owned }) => owned.length)
        assert.ok(Math.max(...shares) - Math.min(...shares) <= 1, `shares ${shares}`)
        known = workers
      }
    }),
  )
})
