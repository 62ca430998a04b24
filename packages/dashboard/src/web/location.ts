import { computed, signal } from '@preact/signals'
import { groupSegment } from '../api/group-path.ts'
import { basePath, isBelowBase, resolve } from './base-path.ts'

// The address holds the state of the page: every view can be linked to, and the browser's Back button works
// as expected.

// If the dashboard was opened directly instead of through its proxy, add the base path to the URL.
if (!isBelowBase(location)) history.replaceState(null, '', resolve(location.pathname + location.search))

const url = signal(new URL(location.href))

/** `/topics/orders` as `['topics', 'orders']`. */
export const path = computed(() =>
  url.value.pathname
    .slice(basePath.length)
    .split('/')
    .filter(part => part !== '')
    .map(decoded),
)

/** Decodes a URL segment. Invalid percent-encoding, as in a hand-typed URL, is left unchanged. */
function decoded(part: string): string {
  try {
    return decodeURIComponent(part)
  } catch {
    return part
  }
}

export const params = computed(() => url.value.searchParams)

export function param(name: string, fallback = ''): string {
  return params.value.get(name) ?? fallback
}

/**
 * Navigates to another page. The selected time range carries over, unless the URL specifies a range or leads
 * to an incident page.
 */
export function go(href: string): void {
  const next = new URL(resolve(href), location.href)
  if (!next.searchParams.has('since') && !next.pathname.startsWith(`${basePath}/incidents/`))
    for (const name of ['since', 'until']) {
      const value = url.value.searchParams.get(name)
      if (value !== null) next.searchParams.set(name, value)
    }
  history.pushState(null, '', next)
  url.value = new URL(location.href)
  scrollTo(0, 0)
}

/**
 * Updates the query parameters of the current URL; an empty value removes the parameter. Adds an entry to the
 * browser history only if `isStep` is set, so that typing does not fill the history.
 */
export function setParams(changes: Record<string, string>, { isStep = false } = {}): void {
  const next = new URL(url.value)
  for (const [name, value] of Object.entries(changes)) {
    if (value === '') next.searchParams.delete(name)
    else next.searchParams.set(name, value)
  }
  history[isStep ? 'pushState' : 'replaceState'](null, '', next)
  url.value = next
}

/** Builds an address; parts are encoded. */
export function href(parts: readonly string[], query: Record<string, string> = {}): string {
  const search = new URLSearchParams(query).toString()
  const segments = parts.map((part, at) => (at === 1 && parts[0] === 'groups' ? groupSegment(part) : part))
  return `/${segments.map(encodeURIComponent).join('/')}${search === '' ? '' : `?${search}`}`
}

addEventListener('popstate', () => {
  url.value = new URL(location.href)
})

/** Links within the page change the address without reloading the page. */
addEventListener('click', event => {
  const link = (event.target as Element).closest?.('a')
  const isPlain = event.button === 0 && !event.ctrlKey && !event.metaKey && !event.shiftKey && !event.altKey
  if (
    link == null ||
    !isPlain ||
    link.target !== '' ||
    link.hasAttribute('download') ||
    link.origin !== location.origin ||
    !isBelowBase(link)
  )
    return
  event.preventDefault()
  go(link.href)
})

/**
 * A click anywhere in a table row follows the row's link, unless the user has hit a control or selected text.
 */
addEventListener('click', event => {
  const target = event.target as Element
  if (
    target.closest?.('a, button, input, select, label, summary') !== null ||
    getSelection()?.type === 'Range'
  )
    return
  const link = target.closest('tr')?.querySelector<HTMLAnchorElement>(':scope > th > a[data-row]')
  if (link == null) return
  if (event.ctrlKey || event.metaKey) open(link.href)
  else go(link.href)
})
