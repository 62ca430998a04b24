import assert from 'node:assert/strict'
import { test } from 'node:test'
import { World } from '@vivarium/simulator'
import { type Turn, type TurnWriter, WriteTurns } from '../src/write-turns.ts'

function broker() {
  const world = new World(1)
  const turns = new WriteTurns(world.machine('broker').start().clock)
  const events: string[] = []
  /** Appends to a log whose write ends at once. */
  const appendSmall = (name: string) => {
    const writer: TurnWriter = {
      write: turn => {
        events.push(`write ${name}`)
        turn.wrote(writer)
      },
      announce: () => events.push(name),
    }
    turns.add(writer)
  }
  /** Appends to a log whose write needs another thread. Returns a function that ends the write. */
  const appendLarge = (name: string) => {
    let turn: Turn
    const writer: TurnWriter = {
      write: given => {
        turn = given
      },
      announce: () => events.push(name),
    }
    turns.add(writer)
    return () => turn.wrote(writer)
  }
  return { world, events, appendSmall, appendLarge, endTurn: () => world.pass(0.5) }
}

test('all logs write at the end of the turn, before any of them is announced', async () => {
  const { events, appendSmall, endTurn } = broker()
  appendSmall('a')
  appendSmall('b')
  assert.deepEqual(events, [])
  await endTurn()
  assert.deepEqual(events, ['write a', 'write b', 'a', 'b'])
})

test('a lone write is announced at once', async () => {
  const { events, appendLarge, endTurn } = broker()
  const end = appendLarge('a')
  await endTurn()
  end()
  assert.deepEqual(events, ['a'])
})

test('writes that began together are announced when the last has ended, without waiting for later ones', async () => {
  const { events, appendLarge, endTurn } = broker()
  const [a, b] = [appendLarge('a'), appendLarge('b')]
  await endTurn()
  a()
  appendLarge('later')
  await endTurn()
  assert.deepEqual(events, [])
  b()
  assert.deepEqual(events, ['a', 'b'])
})

test('a slow write delays the others only for a moment, and is announced when it ends', async () => {
  const { world, events, appendLarge, endTurn } = broker()
  const [quick, slow] = [appendLarge('quick'), appendLarge('slow')]
  await endTurn()
  quick()
  await world.pass(5)
  assert.deepEqual(events, ['quick'])
  slow()
  assert.deepEqual(events, ['quick', 'slow'])
})
