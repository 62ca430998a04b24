import assert from 'node:assert/strict'
import { PassThrough, Readable } from 'node:stream'
import { test } from 'node:test'
import { Lines } from '../../src/lines.ts'
import { splitLine } from '../../src/zk-shell/options.ts'

async function linesOf(stream: Readable): Promise<string[]> {
  const lines: string[] = []
  for await (const line of new Lines(stream)) lines.push(line)
  return lines
}

test('lines of a stream end only at LF, CR or CRLF, even if chunks end between these', async () => {
  const bytes = Buffer.from('{"a":"x\u2028y"}\r\nzwei €\u2029\u0085\rc\n\nlast')
  const expected = ['{"a":"x\u2028y"}', 'zwei €\u2029\u0085', 'c', '', 'last']
  for (const size of [1, 7, bytes.length]) {
    const pieces = Array.from({ length: Math.ceil(bytes.length / size) }, (_, i) =>
      bytes.subarray(i * size, (i + 1) * size),
    )
    assert.deepEqual(await linesOf(Readable.from(pieces)), expected)
  }
  assert.deepEqual(await linesOf(Readable.from([bytes.toString()])), expected)
})

test('a caller that waits for a line is told when the lines end', async () => {
  const lines = new Lines(new PassThrough())
  const next = lines[Symbol.asyncIterator]().next()
  lines.close()
  assert.equal((await next).done, true)
})

test('only ASCII spaces end a word of a command', () => {
  assert.deepEqual(splitLine('create /a\t"b c" d\u2028e\u00A0f'), ['create', '/a', 'b c', 'd\u2028e\u00A0f'])
})

test('a failure to read is an error, which follows the complete lines and drops a partial one', async () => {
  const input = new PassThrough()
  const lines = new Lines(input)[Symbol.asyncIterator]()
  input.write('one\ntwo\nthr')
  assert.equal((await lines.next()).value, 'one')
  input.destroy(new Error('EIO'))
  assert.equal((await lines.next()).value, 'two')
  await assert.rejects(lines.next(), { name: 'ToolError', message: 'Standard input cannot be read: EIO' })
})
