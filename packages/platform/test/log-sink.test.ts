import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { fileSink } from '../src/node/log-sink.ts'

test('with VIVARIUM_LOG_FILE, a log is rotated at 10 MiB, and two old files are kept', t => {
  const folder = mkdtempSync(join(tmpdir(), 'vivarium-log-'))
  t.after(() => rmSync(folder, { recursive: true }))
  process.env.VIVARIUM_LOG_FILE = join(folder, 'a.log')
  const sink = fileSink('-')
  delete process.env.VIVARIUM_LOG_FILE
  for (const letter of 'abcdefg') sink(letter.repeat(5 * 2 ** 20))
  const lettersIn = (name: string) => {
    const text = readFileSync(join(folder, name), 'latin1')
    return `${name} ${text[0]}${text.at(-1)}`
  }
  assert.deepEqual(readdirSync(folder).sort().map(lettersIn), ['a.log gg', 'a.log.1 ef', 'a.log.2 cd'])
})
