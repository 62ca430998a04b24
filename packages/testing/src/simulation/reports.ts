import { inspect } from 'node:util'
import { formatSeed } from './plan.ts'
import type { Run } from './run.ts'
import { fullTimeline, relevantTimeline } from './timeline/selection.ts'

const useModule =
  "Pass the program's module to sim.process, as in sim.process(name, new URL('./main.ts', import.meta.url)), so that each start loads it afresh. Create fakes inside the test's function."
const maxNamedVariables = 8

export function sharedStateNote(variables: readonly string[]): string {
  const lines = variables.slice(0, maxNamedVariables)
  if (variables.length > lines.length) lines.push(`${variables.length - lines.length} more variables`)
  return [
    'These variables at the top of a module have changed. Unlike in production, all processes share them, and they survive crashes and runs:',
    ...lines.map(line => `  ${line}`),
    useModule,
  ].join('\n')
}

export const unrepeatableNote = `A second run with this seed went differently, so the seed may not replay the failure. Look for state that outlives a run, for generated keys, and for references to Date.now, Math.random or crypto's functions that a module took while it was loaded. ${useModule}`

export function randomPackagesNote(names: ReadonlySet<string>): string {
  return `The replay may differ, because these packages keep random numbers or clocks from outside the run: ${[...names].join(', ')}. They follow the seed if you pass the program's module to sim.process.`
}

/**
 * Returns the error to report when the fault-free first run has passed, but its repetition (`control`) has
 * failed. That outcome means that state leaks between runs, so a failure does not prove a bug in the
 * programs.
 */
export function cannotJudge(control: Run, variables: readonly string[]): Error {
  return errorOf(control, [
    'simulate cannot judge the programs, because state outlives a run: the first run has passed, but the same run fails when it is repeated.',
    variables.length > 0
      ? sharedStateNote(variables)
      : `Look for caches, queues and clients at the top of modules. ${useModule}`,
  ])
}

export function failureOf(run: Run, which: string, notes: readonly string[]): Error {
  const { error, isRefusal } = run.failure!
  const { length } = run.faults.struck
  const seed = formatSeed(run.faults.struckPlan)
  const faults = length === 0 ? 'without any fault' : `with ${length} fault${length === 1 ? '' : 's'} (!)`
  const verdict = isRefusal ? 'cannot be simulated' : `failed ${faults}`
  const events = run.history.finish()
  const isFull = run.options.timeline === 'full'
  return errorOf(run, [
    `${which} ${verdict}: ${Object(error).message ?? inspect(error)}`.trimEnd(),
    ...notes,
    (isFull ? fullTimeline(events) : relevantTimeline(events, error)).join('\n'),
    run.lastOutput.length > 0 ? ['The last output of the programs:', ...run.lastOutput].join('\n  ') : '',
    `Replay it with the option { seed: '${seed}' }, or with VIVARIUM_SEED=${seed}` +
      (isFull ? '' : "\nTo see every event, add the option { timeline: 'full' }, or VIVARIUM_TIMELINE=full"),
  ])
}

function errorOf(run: Run, paragraphs: readonly string[]): Error {
  const error = new Error(paragraphs.filter(Boolean).join('\n\n'), { cause: run.failure!.error })
  return Object.assign(error, { name: 'SimulationError', seed: formatSeed(run.faults.struckPlan) })
}
