// tools/site/build.ts prepares the pages and the navigation in .cache/ before it runs VitePress.
import { readFileSync } from 'node:fs'
import { defineConfig } from 'vitepress'
import { processTerm, tokenize } from '../../tools/site/search-terms.ts'

const { base, sidebar } = JSON.parse(
  readFileSync(new URL('../.cache/navigation.json', import.meta.url), 'utf8'),
)

/** Makes the same anchors as GitHub, so that a link to a heading works in the repository and on the site. */
function slugify(heading) {
  return heading
    .toLowerCase()
    .replace(/[^\p{L}\p{N} _-]/gu, '')
    .replaceAll(' ', '-')
}

/** Returns the HTML of a page for the search index. */
function renderForSearch(source, env, markdown) {
  const isForContributors = /^(packages|tools)\//.test(env.relativePath)
  const isOnlyLinks = env.relativePath === 'docs/index.md'
  if (isForContributors || isOnlyLinks) return ''
  // The index gets only the exported names of the API. Thousands of parameters would bury the guides.
  if (env.relativePath.startsWith('api/')) {
    const headings = source.match(/^(#|###) .*/gm)
    return markdown.render(headings.map(heading => `${heading}\n\nAPI reference\n`).join('\n'), env)
  }
  return markdown.render(source, env)
}

// VitePress sends these functions to the browser as text, so they must not use anything outside their bodies.
const miniSearch = {
  options: { tokenize, processTerm },
  searchOptions: {
    fuzzy: term => (term.length > 6 ? 1 : false),
    boostDocument: (id, term) => {
      // The Kubernetes guide repeats many tasks. The general guide comes first, unless the reader asks for
      // Kubernetes.
      if (id.includes('/guides/kubernetes')) return /^(kube|helm|chart|pod)/.test(term) ? 2 : 0.5
      // The tables of settings contain almost every word. They come first only if the question asks for a default,
      // or has a term that search-terms.ts marks with a dot: the name of a setting, or the word "setting".
      if (/\/reference\/(client-)?settings/.test(id)) return /^(\.|default$)/.test(term) ? 3 : 0.3
      return /\/docs\/(guides|concepts|reference|tutorials)\//.test(id) ? 1 : 0.4
    },
  },
}

export default defineConfig({
  title: 'Vivarium',
  description: 'ZooKeeper and Kafka, together, in TypeScript.',
  base,
  srcDir: '.cache/pages',
  cacheDir: '.cache/vite',
  outDir: 'dist',
  metaChunk: true,
  // Guides link to servers that run on the reader's machine.
  ignoreDeadLinks: 'localhostLinks',
  head: [['link', { rel: 'icon', href: 'data:,' }]],
  markdown: {
    anchor: { slugify },
    // Braces are ordinary text in these pages, as they are on GitHub.
    attrs: { disable: true },
    theme: { light: 'github-light-high-contrast', dark: 'github-dark-high-contrast' },
    config: markdown => {
      // Vue would evaluate `{{ … }}` in inline code.
      const render = markdown.renderer.rules.code_inline
      markdown.renderer.rules.code_inline = (...args) => render(...args).replace('<code', '<code v-pre')
    },
  },
  // The search index and the API pages are large, and load only on demand.
  vite: { build: { chunkSizeWarningLimit: 2000 } },
  themeConfig: {
    nav: [
      { text: 'Manual', link: '/docs/' },
      { text: 'API', link: '/api/' },
      { text: 'Changelog', link: '/CHANGELOG' },
    ],
    sidebar,
    outline: [2, 3],
    search: { provider: 'local', options: { _render: renderForSearch, miniSearch } },
  },
})
