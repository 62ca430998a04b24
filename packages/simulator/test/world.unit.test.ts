import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Connection } from '@vivarium/platform'
import { type MachineAccess, World } from '../src/index.ts'

const address = { host: '10.0.0.1', port: 2181 }

/** Connects the second of two hosts to the first. */
async function connected(seed: number) {
  const world = new World(seed)
  const [a, b] = [world.machine('10.0.0.1').start(), world.machine('10.0.0.2').start()]
  const far: Connection[] = []
  await a.network.listen(address, connection => far.push(connection))
  let near: Connection | null = null
  void b.network.connect(address, { timeoutMs: 1_000 }).then(connection => {
    near = connection
  })
  await world.until('there is a connection', 1_000, () => near !== null)
  const heard: Buffer[] = []
  const closed: (Error | null)[] = []
  far[0]!.onData = chunk => heard.push(chunk)
  far[0]!.onClose = error => closed.push(error)
  const text = () => Buffer.concat(heard).toString()
  return { world, near: near! as Connection, far: far[0]!, heard, text, closed }
}

/** Advances time until a simulated operation completes. */
async function finished<T>(world: World, operation: Promise<T>): Promise<T> {
  let isDone = false
  const done = operation.finally(() => {
    isDone = true
  })
  done.catch(() => {})
  await world.until('it is done', 60_000, () => isDone)
  return done
}

test('timers run in order, and not after their process has exited', async () => {
  const world = new World(1)
  const machine = world.machine('a')
  const { clock } = machine.start()
  const told: string[] = []
  clock.after(20, () => told.push(`late ${clock.monotonicMs()}`))
  clock.after(10, () => told.push(`early ${clock.monotonicMs()}`))
  const timer = clock.every(6, () => told.push('tick'))
  await world.pass(13)
  timer.cancel()
  machine.kill()
  await world.pass(100)
  assert.deepEqual(told, ['tick', 'early 10', 'tick'])
  assert.equal(world.nowMs, 113)
})

test('a stream arrives complete and in order', async () => {
  for (let seed = 0; seed < 20; seed++) {
    const { world, near, text } = await connected(seed)
    const parts = Array.from({ length: 50 }, (_, i) => `part ${i};`)
    for (const part of parts) {
      near.write(Buffer.from(part))
      if (world.chance.happens(0.5)) await world.pass(1)
    }
    near.end()
    await world.pass(5_000)
    assert.equal(text(), parts.join(''))
  }
})

test('blocking one direction delays its data until it is healed, and leaves the other open', async () => {
  const { world, near, far, text } = await connected(3)
  let answer = ''
  near.onData = chunk => {
    answer += chunk
  }
  world.partition(['10.0.0.2'], ['10.0.0.1'], true)
  near.write(Buffer.from('held'))
  far.write(Buffer.from('through'))
  await world.pass(5_000)
  assert.deepEqual([text(), answer], ['', 'through'])
  world.network.heal()
  await world.pass(1_000)
  assert.equal(text(), 'held')
})

test('connections close when a process is killed, but stay silent after a power loss', async () => {
  const killed = await connected(4)
  killed.world.machine('10.0.0.2').kill()
  await killed.world.pass(1_000)
  assert.deepEqual(killed.closed, [null])

  const dark = await connected(5)
  dark.world.machine('10.0.0.2').losePower()
  dark.far.write(Buffer.from('hello?'))
  await dark.world.pass(5_000)
  assert.deepEqual(dark.closed, [])
  dark.world.machine('10.0.0.2').start()
  dark.far.write(Buffer.from('hello?'))
  await dark.world.pass(1_000)
  assert.equal((dark.closed[0] as unknown as NodeJS.ErrnoException).code, 'ECONNRESET')
})

test('connecting is refused without a listener, and times out if the host has no power', async () => {
  const world = new World(6)
  const { network } = world.machine('10.0.0.2').start()
  world.machine('10.0.0.1').start()
  const connect = () => finished(world, network.connect(address, { timeoutMs: 500 }))
  await assert.rejects(connect(), { code: 'ECONNREFUSED' })
  world.machine('10.0.0.1').losePower()
  await assert.rejects(connect(), { code: 'ETIMEDOUT' })
})

/** Writes a file, cuts the power, and returns the remaining content. */
async function afterPowerLoss(
  seed: number,
  write: (access: MachineAccess, world: World) => Promise<void>,
): Promise<string | null> {
  const world = new World(seed)
  const machine = world.machine('a')
  const access = machine.start()
  await finished(world, access.disk.makeDirectory('/d'))
  await write(access, world)
  machine.losePower()
  const { disk } = machine.start()
  return finished(world, disk.readFile('/d/f').then(String)).catch(() => null)
}

test('a connection that is reset while connecting fails or reports its end', async () => {
  for (let seed = 0; seed < 20; seed++) {
    const world = new World(seed)
    const [a, b] = [world.machine('10.0.0.1').start(), world.machine('10.0.0.2').start()]
    let isAccepted = false
    await a.network.listen(address, () => {
      isAccepted = true
    })
    const told: string[] = []
    b.network.connect(address, { timeoutMs: 1_000 }).then(
      connection => {
        connection.onClose = () => told.push('closed')
      },
      error => told.push((error as NodeJS.ErrnoException).code!),
    )
    await world.until('it is accepted', 1_000, () => isAccepted)
    world.network.resetOne()
    await world.pass(1_000)
    assert.ok(['ECONNRESET', 'closed'].includes(told.join()), `seed ${seed}: ${told}`)
  }
})

test('after a power loss, synced data is complete, and other data may be missing wholly or in part', async () => {
  const content = 'x'.repeat(2_000)
  const lengths = new Set<number>()
  for (let seed = 0; seed < 60; seed++) {
    const kept = await afterPowerLoss(seed, async ({ disk }, world) => {
      const file = await finished(world, disk.open('/d/f', 'create'))
      await finished(world, file.writeDurably([Buffer.from(content)], 0))
      await finished(world, disk.syncDirectory('/d'))
    })
    assert.equal(kept, content)
    const torn = await afterPowerLoss(seed, async ({ disk }, world) => {
      const file = await finished(world, disk.open('/d/f', 'create'))
      await finished(world, disk.syncDirectory('/d'))
      await finished(world, file.write([Buffer.from(content)], 0))
    })
    lengths.add(torn!.length)
  }
  assert.ok(lengths.has(0) && lengths.has(2_000) && lengths.has(512), [...lengths].join())
})

test('after a power loss, a new file may be missing, and a replaced file is the old or the new one', async () => {
  const outcomes = new Set<string | null>()
  for (let seed = 0; seed < 40; seed++) {
    outcomes.add(
      await afterPowerLoss(seed, async ({ disk }, world) => {
        const file = await finished(world, disk.open('/d/f', 'create'))
        await finished(world, file.writeDurably([Buffer.from('x')], 0))
      }),
    )
    const replaced = await afterPowerLoss(seed, async ({ disk }, world) => {
      await finished(world, disk.replaceFile('/d/f', 'old'))
      void disk.replaceFile('/d/f', 'new')
      await world.pass(world.chance.below(2))
    })
    assert.match(replaced!, /^(old|new)$/)
  }
  assert.deepEqual([...outcomes].sort(), [null, 'x'].sort())
})

test('after a power loss, a new folder may be missing, and a renamed one may have its old name', async () => {
  const outcomes = new Set<string>()
  for (let seed = 0; seed < 40; seed++) {
    const world = new World(seed)
    const machine = world.machine('a')
    const { disk } = machine.start()
    await finished(world, disk.makeDirectory('/d/old'))
    await finished(world, disk.replaceFile('/d/old/f', 'kept'))
    await finished(world, disk.rename('/d/old', '/d/new'))
    await finished(world, disk.makeDirectory('/d/fresh'))
    assert.deepEqual(await finished(world, disk.list('/d')), ['fresh', 'new'])
    assert.equal(machine.disk.textOf('/d/new/f'), 'kept')
    machine.losePower()
    outcomes.add([...machine.disk.image().keys()].filter(path => path.startsWith('/d/')).join())
    const left = await finished(world, machine.start().disk.list('/d'))
    outcomes.add(left!.join())
  }
  assert.deepEqual([...outcomes].sort(), ['/d/new/f', '/d/old/f', 'fresh,new', 'new', 'old'])
})

test('deleting a folder is durable once its parent is synced', async () => {
  for (let seed = 0; seed < 20; seed++) {
    const world = new World(seed)
    const machine = world.machine('a')
    const { disk } = machine.start()
    await finished(world, disk.makeDirectory('/d/sub'))
    await finished(world, disk.replaceFile('/d/sub/f', 'x'))
    await finished(world, disk.removeTree('/d/sub'))
    await finished(world, disk.syncDirectory('/d'))
    machine.losePower()
    assert.deepEqual(await finished(world, machine.start().disk.list('/d')), [])
  }
})

test('a disk with Windows’ rules replaces no open file, renames no folder with one, and ignores case', async () => {
  const world = new World(1)
  const machine = world.machine('windows')
  machine.disk.followWindows()
  machine.disk.install('/a/file', 'old')
  const { disk } = machine.start()
  const done = async <T>(operation: Promise<T>) => {
    const outcome = Promise.allSettled([operation])
    await world.pass(10_000)
    await outcome
    return operation
  }
  const file = await done(disk.open('/A/FILE', 'read'))
  for (const refused of [
    () => disk.replaceFile('/a/file', 'new'),
    () => disk.rename('/a', '/b'),
    () => file.sync(),
  ])
    await assert.rejects(done(refused()), { code: 'EPERM' })
  await done(disk.rename('/a/file', '/a/renamed'))
  await done(Promise.all([disk.rename('/a', '/b'), file.close()]))
  assert.equal(machine.disk.textOf('/b/renamed'), 'old')
})

test('an unreachable host can still open connections, and accepts connections again when the outage ends', async () => {
  const world = new World(1)
  const networks = new Map(['a', 'b', 'c'].map(host => [host, world.machine(host).start().network]))
  for (const [host, network] of networks) await network.listen({ host, port: 1 }, () => {})
  const outcomeOf = async (from: string, host: string) => {
    const attempt = networks.get(from)!.connect({ host, port: 1 }, { timeoutMs: 100 })
    const outcome = attempt.then(
      () => 'connected',
      (error: NodeJS.ErrnoException) => error.code,
    )
    await world.pass(200)
    return outcome
  }
  world.network.makeUnreachable('a', 1_000)
  assert.equal(await outcomeOf('b', 'a'), 'ETIMEDOUT')
  assert.equal(await outcomeOf('a', 'b'), 'connected')
  assert.equal(await outcomeOf('a', 'a'), 'connected')
  await world.pass(400)
  assert.equal(await outcomeOf('b', 'a'), 'connected')
  world.network.makeUnreachable('a', 1_000, ['c'])
  assert.equal(await outcomeOf('b', 'a'), 'connected')
  assert.equal(await outcomeOf('c', 'a'), 'ETIMEDOUT')
})

test('events keep their order while thousands of others are cancelled', async () => {
  const world = new World(1)
  const expected: [atMs: number, number: number][] = []
  const happened: typeof expected = []
  for (let number = 0; number < 10_000; number++) {
    const atMs = world.chance.below(500)
    const cancel = world.timeline.after(atMs, () => happened.push([atMs, number]))
    if (number % 10 === 0) expected.push([atMs, number])
    else cancel()
  }
  await world.pass(500)
  assert.deepEqual(
    happened,
    expected.toSorted(([a], [b]) => a - b),
  )
})
