import assert from 'node:assert/strict'
import { test } from 'node:test'
import { pageForSite, sidebarOf } from './pages.ts'

const convert = (markdown: string) => pageForSite('docs/guides/a.md', markdown, ['examples/README.md'])

test('a link to a README or to its folder leads to the index page of that folder', () => {
  assert.equal(convert('[a](../README.md#tutorials)'), '[a](/docs/index.md#tutorials)')
  assert.equal(convert('[`b`](../../examples)'), '[`b`](/examples/index.md)')
})

test('a link to a source file becomes text, but a link to a missing page is left for the build to report', () => {
  assert.equal(convert('[`run.ts`](../../examples/run.ts)'), '`run.ts`')
  assert.equal(convert('[a](missing.md)'), '[a](/docs/guides/missing.md)')
})

test('code, images, anchors and external links stay unchanged', () => {
  const markdown =
    '`[1](x)`\n```\nRULE:[1:$1](.*@CORP)\n```\n![a](../images/a.png) [b](#b) [c](https://example.com)'
  assert.equal(convert(markdown), markdown)
})

test('the sidebar has a section for each heading of the index', () => {
  assert.deepEqual(sidebarOf('# Manual\n\n## Project\n\n- [Changes](../CHANGELOG.md): see [also](x.md)\n'), [
    { text: 'Project', collapsed: false, items: [{ text: 'Changes', link: '/CHANGELOG.md' }] },
  ])
})

test('a link to a page in a hidden folder becomes plain text', () => {
  assert.equal(pageForSite('README.md', '[a table](.ci/parts.md)', ['.ci/parts.md']), 'a table')
})
