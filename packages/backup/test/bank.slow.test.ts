import assert from 'node:assert/strict'
import { test } from 'node:test'
import { stage } from '../../test-support/src/simulation/backup-stage.ts'
import { audit, createBank, startBookkeeper, teller } from './bank.ts'

/** `BACKUPS=100` is the long run. */
const total = Number(process.env.BACKUPS ?? 3)
const perSeed = Math.min(total, 5)

for (let seed = 1; seed <= total / perSeed; seed++)
  test(`${perSeed} backups of a bank workload, taken while brokers are killed, each restore to consistent balances (seed ${seed})`, async () => {
    const source = await stage({ seed })
    const { world, options, brokers, run } = source
    await run(createBank(source.cluster))
    let isOpen = true
    const tellers = [0, 1, 2].map(id => teller(options, `teller-${id}`, () => isOpen))
    await run(startBookkeeper(options))
    const ids: string[] = []
    while (ids.length < perSeed) {
      await world.pass(world.chance.between(300, 1_000))
      const victim = world.chance.pick(brokers)
      const killMs = world.chance.between(0, 400)
      world.timeline.after(killMs, () => victim.kill())
      world.timeline.after(killMs + world.chance.between(100, 1_500), () => victim.boot())
      ids.push((await source.backUp()).backup.id)
      await world.pass(400)
      await world.until('the broker is back', 60_000, () => victim.isServing)
    }
    isOpen = false
    await run(Promise.all(tellers))
    const counts: number[] = []
    for (const backupId of ids) {
      const target = await stage({ seed: 1_000 + seed, brokers: 1 + (counts.length % 2), from: source })
      await target.restore({ backupId })
      counts.push(await target.run(audit(target.options)))
    }
    assert.ok(counts.at(-1)! > counts[0]!, `the bank has stood still: ${counts}`)
  })
