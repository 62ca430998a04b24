import assert from 'node:assert/strict'
import { PassThrough, Writable } from 'node:stream'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { Printing } from '../../src/commands/apache/kafka-console-consumer/printing.ts'
import type { Printer } from '../../src/commands/apache/kafka-console-consumer/record-printer.ts'

test('--timeout-ms does not count the time that the consumer waits for a slow reader of its output', async () => {
  const timeoutMs = 10
  const stdout = new Writable({
    write: (_bytes, _encoding, done) => void sleep(5 * timeoutMs).then(() => done()),
  })
  const io = { stdin: new PassThrough(), stdout, stderr: new PassThrough(), isTty: false }
  const printer: Printer = { print: ({ value }, output) => void output.bytes(value!) }
  const printing = new Printing({ maxMessages: -1, timeoutMs, skipsErrors: false, printer }, io)
  const place = { topic: 't', partition: 0, offset: 0, timestampType: 'CreateTime', timestampMs: 0 }

  await printing.print([{ ...place, key: null, value: Buffer.from('a'), headers: [] }])
  await printing.flush()
  assert.equal(printing.isOver, false)

  // The timeout applies again once the reader has the record.
  await printing.ended
  await printing.finish()
})
