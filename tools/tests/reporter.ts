// A reporter for `node --test` that sends the results to `run-tests.ts`, which merges those of several runs.
import { relative, resolve } from 'node:path'
import type { TestEvent } from 'node:test/reporters'
import { inspect } from 'node:util'
import type { Result } from './report.ts'

/** Starts a line with a result. Tests that run in the reporter's process can write to the same stream. */
export const resultMark = '\u001e'

export default async function* report(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  const isShared = process.execArgv.includes('--test-isolation=none')
  const fileResults = isShared ? inSharedProcess() : inOwnProcesses
  for await (const event of events)
    for (const result of [...fileResults(event), ...testResults(event)])
      yield `${resultMark}${JSON.stringify(result)}\n`
}

function* testResults(event: TestEvent): Generator<Result> {
  const file = fileOf(event)
  switch (event.type) {
    case 'test:stdout':
    case 'test:stderr':
      return yield { type: 'output', file, text: event.data.message }
    case 'test:diagnostic':
      // An uncaught error after the end of its test fails the file, and is reported only this way.
      if (event.data.message.startsWith('Error: '))
        yield { type: 'failed', file, text: `✖ ${event.data.message}` }
      return
    case 'test:pass': {
      const { name, skip, details } = event.data
      if (skip) yield { type: 'skipped', text: `${file}: ${name} (${skip})` }
      // Node reports a file in which a filter leaves no test as a test that has passed.
      else if (details.type !== 'suite' && !isFile(event.data)) yield { type: 'passed' }
      return
    }
    case 'test:fail': {
      const { name, line, details } = event.data
      const { error } = details
      if ('failureType' in error && error.failureType === 'subtestsFailed') return
      const text = `✖ ${file}:${line}: ${name}\n${inspect(error.cause ?? error, { depth: 4 })}`
      return yield { type: 'failed', file, text }
    }
    case 'test:summary':
      if (file === '') yield { type: 'end' }
  }
}

/** Unlike the other events, `test:complete` does not wait for the files that started earlier. */
function* inOwnProcesses(event: TestEvent): Generator<Result> {
  if (event.type !== 'test:complete' || !isFile(event.data)) return
  const { duration_ms: ms, passed: isPassed } = event.data.details
  yield { type: 'file', file: fileOf(event), ms, isPassed }
}

/**
 * Files that share a process have no event of their own: one has ended when the tests of the next are
 * reported.
 */
function inSharedProcess(): (event: TestEvent) => Generator<Result> {
  let current = { type: 'file' as const, file: '', ms: 0, isPassed: true }
  return function* (event) {
    const isTest = (event.type === 'test:pass' || event.type === 'test:fail') && event.data.nesting === 0
    // The tests of a contract suite are located in the suite's file.
    const isNext = isTest && fileOf(event).endsWith('.test.ts') && fileOf(event) !== current.file
    if (isNext || event.type === 'test:summary') {
      if (current.file !== '') yield current
      current = { type: 'file', file: fileOf(event), ms: 0, isPassed: true }
    }
    if (!isTest) return
    current.ms += event.data.details.duration_ms
    current.isPassed &&= event.type === 'test:pass'
  }
}

/** Node treats each file as a test, too, with its path as the name. */
function isFile({ name, file }: { name: string; file?: string | undefined }): boolean {
  return resolve(name) === file
}

function fileOf({ data }: TestEvent): string {
  return data && 'file' in data && data.file ? relative('.', data.file) : ''
}
