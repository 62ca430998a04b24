import { Note, openDialog } from './components/dialog.tsx'
import { Palette } from './components/palette.tsx'
import { whyHidden } from './live.ts'
import { go } from './location.ts'

const pages: Record<string, { href: string; name: string }> = {
  o: { href: '/', name: 'Overview' },
  b: { href: '/brokers', name: 'Brokers' },
  t: { href: '/topics', name: 'Topics' },
  g: { href: '/groups', name: 'Consumer groups' },
  f: { href: '/flow', name: 'Flow' },
  c: { href: '/schemas', name: 'Schemas' },
  s: { href: '/streams', name: 'Stream applications' },
  u: { href: '/access', name: 'Users and their access' },
  z: { href: '/zookeeper', name: 'ZooKeeper' },
  l: { href: '/logs', name: 'Logs' },
  a: { href: '/alerts', name: 'Alerts' },
}
const offered = () => Object.entries(pages).filter(([, { href }]) => whyHidden(href) === null)
/** Two keys within this time form one shortcut. */
const togetherMs = 1_000

/**
 * Installs the keyboard shortcuts: Ctrl-K finds anything by name, `g t` opens the Topics page, `/` focuses
 * the search field, `j` and `k` move through rows, and `?` lists the shortcuts.
 */
export function listenToKeys(): void {
  let leftPageMs = Number.NEGATIVE_INFINITY
  addEventListener('keydown', event => {
    const target = event.target as HTMLElement
    const isTyping = /^(INPUT|TEXTAREA|SELECT)$/.test(target.tagName)
    if (event.key === 'Escape' && isTyping) target.blur()
    if (event.key === 'k' && (event.ctrlKey || event.metaKey) && !document.querySelector('dialog')) {
      openPalette()
      event.preventDefault()
      return
    }
    if (isTyping || event.ctrlKey || event.metaKey || event.altKey || document.querySelector('dialog')) return
    // A busy page handles a key late, so the time of the key press counts.
    const now = event.timeStamp
    const page = now - leftPageMs < togetherMs ? pages[event.key] : undefined
    leftPageMs = Number.NEGATIVE_INFINITY
    if (page !== undefined) go(page.href)
    else if (event.key === 'g') leftPageMs = now
    else if (event.key === '/') document.querySelector<HTMLElement>('input[type=search]')?.focus()
    else if (event.key === 'j' || event.key === 'k') moveRow(event.key === 'j' ? 1 : -1)
    else if (event.key === '?') openDialog(<Keys />)
    else return
    event.preventDefault()
  })
}

export function openPalette(): void {
  openDialog(<Palette pages={offered().map(([, page]) => page)} />)
}

function moveRow(by: number): void {
  const rows = [...document.querySelectorAll<HTMLElement>('[data-row]')]
  const at = rows.indexOf(document.activeElement as HTMLElement)
  rows[Math.max(0, Math.min(rows.length - 1, at < 0 ? 0 : at + by))]?.focus()
}

export function Keys() {
  const others = [
    ['Ctrl K', 'Go to a page, topic, group or broker'],
    ['/', 'Search'],
    ['j, k', 'Next and previous row'],
    ['Enter', 'Open the row'],
    ['Esc', 'Leave a field, close a dialog'],
  ]
  return (
    <Note title="Keys">
      <dl class="keys">
        {[...offered().map(([key, { name }]) => [`g ${key}`, name]), ...others].map(([key, what]) => (
          <div key={key}>
            <dt>
              <kbd>{key}</kbd>
            </dt>
            <dd>{what}</dd>
          </div>
        ))}
      </dl>
    </Note>
  )
}
