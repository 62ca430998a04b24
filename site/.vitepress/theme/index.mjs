import { withBase } from 'vitepress'
import DefaultTheme from 'vitepress/theme-without-fonts'
import { h } from 'vue'
import './style.css'

/** Replaces the theme's 404 page, which has no main landmark for screen readers. */
function notFound() {
  return h('main', { class: 'vp-doc not-found' }, [
    h('h1', 'Page not found'),
    h('p', [
      'The page may have moved. Use the search, or open the ',
      h('a', { href: withBase('/docs/') }, 'contents of the manual'),
      '.',
    ]),
  ])
}

export default {
  extends: DefaultTheme,
  Layout: () => h(DefaultTheme.Layout, null, { 'not-found': notFound }),
}
