import assert from 'node:assert/strict'
import { test } from 'node:test'
import { WordFinder } from '../src/server/records/word-finder.ts'

/**
 * Finds the records that may contain all words. Each text is a record, and each list of texts is a buffer.
 */
function found(words: readonly string[], buffers: readonly (readonly string[])[]): string[] {
  const finder = new WordFinder(words)
  return buffers.flatMap(texts => {
    const buffer = Buffer.from(texts.join(''))
    let end = 0
    return texts.filter(text => {
      end += Buffer.byteLength(text)
      return finder.mayMatch({ buffer, end })
    })
  })
}

test('records that lack one of the words are excluded, in upper and lower case, in every buffer', () => {
  const buffers = [
    ['red apple', 'Red pear', 'green apple'],
    ['APPLE, RED', 'plum'],
  ]
  assert.deepEqual(found(['apple'], buffers), ['red apple', 'green apple', 'APPLE, RED'])
  assert.deepEqual(found(['Red', 'apple'], buffers), ['red apple', 'APPLE, RED'])
  assert.deepEqual(found(['fig'], buffers), [])
  assert.deepEqual(found([], buffers).length, 5)
})

test('a word with letters beyond ASCII excludes no record that contains its other letters', () => {
  assert.deepEqual(found(['Öl'], [['ÖL', 'öl', 'oil', 'Ö']]), ['ÖL', 'öl', 'oil'])
  assert.deepEqual(found(['ö'], [['a', 'Ö']]), ['a', 'Ö'])
})
