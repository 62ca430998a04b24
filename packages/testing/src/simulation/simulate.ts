import { AsyncResource } from 'node:async_hooks'
import { intercept } from './interception/intercept.ts'
import { type CheckedOptions, checkOptions, type SimulationOptions } from './options.ts'
import { formatSeed, type Plan, Planner, parseSeed, simplerPlans } from './plan.ts'
import { cannotJudge, failureOf, randomPackagesNote, sharedStateNote, unrepeatableNote } from './reports.ts'
import { Run } from './run.ts'
import { SharedState } from './shared-state.ts'
import { type Simulation, simulationOf } from './simulation.ts'

type Test = (sim: Simulation) => unknown

/**
 * Runs a test many times against real brokers in simulated time, and injects different faults in each run.
 *
 * @throws {Error} If a run fails. The message contains the timeline of the simplest failing run, and the seed
 *   that replays that run.
 * @example
 * await simulate({ runs: 200 }, async sim => {
 *   const payments = new FakePayments()
 *   const remote = sim.wrap('payments', payments)
 *   sim.process('billing', { instances: 2 }, ({ bootstrapServers }) => runBilling(bootstrapServers, remote))
 *   await sim.produce('orders', orders)
 *   await sim.untilCaughtUp('billing')
 *   assert.deepEqual(payments.charged, orders)
 * })
 */
export function simulate(test: Test): Promise<void>
export function simulate(options: SimulationOptions, test: Test): Promise<void>
export async function simulate(...args: [Test] | [SimulationOptions, Test]): Promise<void> {
  const [given, test] = args.length === 1 ? [{}, args[0]] : args
  if (typeof test !== 'function')
    throw new TypeError('simulate needs a test function: call simulate(test) or simulate(options, test)')
  const options = checkOptions(given)
  const execute = async (plan: Plan) => {
    const run = new Run(options, plan)
    // Detach the run from the test's async context. node:test tracks every promise that a test creates, which
    // is slow for the millions of promises in a simulation.
    const detached = new AsyncResource('Simulation', { triggerAsyncId: 0 })
    await detached.runInAsyncScope(() => run.execute(actor => test(simulationOf(actor))))
    return run
  }
  const state = options.seed === undefined ? new SharedState(test) : null
  const release = intercept()
  try {
    await (state === null ? replay(parseSeed(options.seed!), execute) : search(options, execute, state))
  } finally {
    release()
  }
}

type Execute = (plan: Plan) => Promise<Run>

async function search({ runs }: CheckedOptions, execute: Execute, state: SharedState): Promise<void> {
  const planner = new Planner()
  let sharesModules = false
  for (let number = 0; number < runs; number++) {
    const run = await execute(planner.plan(number))
    if (run.failure !== null) throw await explain(run, `run ${number + 1} of ${runs}`, execute, state)
    planner.learn(run.plan, run.faults.sites)
    if (run.sharesModules) sharesModules = true
  }
  const changed = sharesModules ? state.changedVariables() : []
  if (changed.length > 0)
    process.emitWarning(
      `all runs have passed, but they may have missed bugs. ${sharedStateNote(changed)}`,
      'SimulationWarning',
    )
}

/**
 * Finds out whether a failed run was caused by a bug in the programs, or only by state that earlier runs have
 * left behind.
 */
async function explain(failed: Run, which: string, execute: Execute, state: SharedState): Promise<Error> {
  if (failed.failure!.isRefusal) return failureOf(failed, which, [])
  const changed = state.changedVariables()
  // The first run has passed. If its repetition fails, the cause can only be state that has outlived a run.
  if (failed.plan.number > 0) {
    const control = await execute({ number: 0, faults: [] })
    if (control.failure !== null) return cannotJudge(control, changed)
  }
  const simplest = await shrink(failed, execute)
  const again = await execute(simplest.faults.struckPlan)
  const notes = changed.length > 0 ? [sharedStateNote(changed)] : []
  if (again.failure === null || !again.history.equals(simplest.history)) notes.push(unrepeatableNote)
  if (failed.sharesModules && state.randomPackages.size > 0)
    notes.push(randomPackagesNote(state.randomPackages))
  return failureOf(simplest, which, notes)
}

async function shrink(failed: Run, execute: Execute): Promise<Run> {
  for (const plan of simplerPlans(failed.faults.struckPlan)) {
    const run = await execute(plan)
    if (run.failure !== null) return run
  }
  return failed
}

async function replay(plan: Plan, execute: Execute): Promise<void> {
  const run = await execute(plan)
  if (run.failure !== null) throw failureOf(run, 'the replay', [])
  if (run.faults.struck.length < plan.faults.length)
    process.emitWarning(
      `not all faults of seed ${formatSeed(plan)} were injected, because the test or its programs have changed. Remove the seed to search for failures again`,
      'SimulationWarning',
    )
}
