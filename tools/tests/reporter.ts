// A reporter for long runs of `node --test`: one line for each file, then skipped tests, failures and the slowest files.
import { relative } from 'node:path'
import type { TestEvent } from 'node:test/reporters'
import { inspect } from 'node:util'

const slowestShown = 10
const keptOutput = 10_000

export default async function* report(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  const durations = new Map<string, number>()
  const outputs = new Map<string, string>()
  const failures: { file: string; text: string }[] = []
  const skipped: string[] = []
  const lateErrors: string[] = []
  for await (const event of events) {
    const file = event.data && 'file' in event.data && event.data.file ? relative('.', event.data.file) : ''
    switch (event.type) {
      case 'test:stdout':
      case 'test:stderr':
        outputs.set(file, `${outputs.get(file) ?? ''}${event.data.message}`.slice(-keptOutput))
        break
      case 'test:diagnostic':
        // An uncaught error after the end of its test fails the file, and is reported only this way.
        if (event.data.message.startsWith('Error: ')) lateErrors.push(`\n✖ ${event.data.message}\n`)
        break
      case 'test:pass':
      case 'test:fail': {
        const { name, line, nesting, details, skip } = event.data
        // Files that share a process have no summary of their own.
        if (nesting === 0) durations.set(file, (durations.get(file) ?? 0) + details.duration_ms)
        if (skip) skipped.push(`﹣ skipped: ${file}: ${name} (${skip})\n`)
        if (event.type === 'test:pass') break
        const { error } = event.data.details
        if ('failureType' in error && error.failureType === 'subtestsFailed') break
        failures.push({
          file,
          text: `✖ ${file}:${line}: ${name}\n${inspect(error.cause ?? error, { depth: 4 })}\n`,
        })
        yield `✖ ${file}: ${name}\n`
        break
      }
      case 'test:summary': {
        const { counts, duration_ms: ms, success } = event.data
        if (file !== '') {
          durations.set(file, ms)
          yield `${success ? '✔' : '✖'} ${seconds(ms)}  ${file}\n`
          break
        }
        const slowest = [...durations].sort(([, a], [, b]) => b - a).slice(0, slowestShown)
        yield `\nSlowest files:\n${slowest.map(([name, took]) => `  ${seconds(took)}  ${name}\n`).join('')}\n`
        yield* skipped
        yield* lateErrors
        for (const [name, all] of Map.groupBy(failures, failure => failure.file)) {
          yield* all.map(({ text }) => `\n${text}`)
          if (outputs.has(name)) yield `\nOutput of ${name}:\n${outputs.get(name)}\n`
        }
        yield `${counts.passed} passed, ${counts.tests - counts.passed - counts.skipped} failed, ${counts.skipped} skipped\n`
      }
    }
  }
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`.padStart(7)
}
