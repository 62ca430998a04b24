import { useEffect, useState } from 'preact/hooks'
import { api, ask, useSearch } from '../client.ts'
import { live, seesLogs } from '../live.ts'
import { go, href } from '../location.ts'
import { closeDialog, Frame } from './dialog.tsx'

interface Destination {
  name: string
  kind: string
  href: string
}

const shown = 12
const allTopics = {
  sort: 'name',
  descending: 'false',
  internal: 'true',
  services: 'true',
  from: '0',
} as const

/** Finds pages, topics, groups, brokers and servers by a part of their name, and opens them. */
export function Palette({ pages }: { pages: readonly { name: string; href: string }[] }) {
  const [typed, setTyped] = useState('')
  const [chosen, setChosen] = useState(0)
  const [hasEntered, setEntered] = useState(false)
  const wanted = typed.trim().toLowerCase()
  const topics = useSearch('topics', wanted, () =>
    ask(api.topics.$get({ query: { ...allTopics, search: wanted, count: String(shown) } })),
  )
  const groups = useSearch('groups', wanted, () =>
    ask(api.lag.$get({ query: { internal: 'true', search: wanted, from: '0', count: String(shown) } })),
  )
  const brokers = live.value?.brokers?.brokers.map(({ id }) => `broker-${id}`) ?? []
  const servers = live.value?.servers ?? []
  const destinations: Destination[] = [
    ...pages.map(page => ({ ...page, kind: 'page' })),
    ...brokers.map(name => ({ name, kind: 'broker', href: href(['brokers', name]) })),
    ...(seesLogs.value ? servers : []).map(({ name }) => ({
      name,
      kind: 'log',
      href: href(['logs'], { server: name }),
    })),
    ...(topics.value?.rows ?? []).map(({ name }) => ({ name, kind: 'topic', href: href(['topics', name]) })),
    ...(groups.value?.rows ?? []).map(({ id }) => ({ name: id, kind: 'group', href: href(['groups', id]) })),
  ]
  const found = destinations
    .filter(({ name }) => name.toLowerCase().includes(wanted))
    // Names that begin with the text come first; otherwise the order above stays.
    .sort(
      (a, b) =>
        Number(b.name.toLowerCase().startsWith(wanted)) - Number(a.name.toLowerCase().startsWith(wanted)),
    )
    .slice(0, shown)
  const at = Math.min(chosen, found.length - 1)
  const isPending = topics.isPending || groups.isPending
  const open = (destination: Destination | undefined) => {
    if (destination === undefined) return
    closeDialog()
    go(destination.href)
  }
  // If the user presses Enter before the server has responded, open the first search result as soon as it
  // arrives.
  useEffect(() => {
    if (!hasEntered) return
    open(found[at])
    if (!isPending) setEntered(false)
  })
  return (
    <Frame title="Go to">
      <input
        role="combobox"
        aria-label="Page, topic, group or broker"
        aria-expanded="true"
        aria-controls="places"
        aria-activedescendant={found.length === 0 ? undefined : `place-${at}`}
        autocomplete="off"
        placeholder="Page, topic, group or broker"
        value={typed}
        onInput={event => {
          setTyped(event.currentTarget.value)
          setChosen(0)
          setEntered(false)
        }}
        onKeyDown={event => {
          if (event.key === 'Enter') setEntered(true)
          else if (event.key === 'ArrowDown') setChosen((at + 1) % Math.max(1, found.length))
          else if (event.key === 'ArrowUp') setChosen((at - 1 + found.length) % Math.max(1, found.length))
          else return
          event.preventDefault()
        }}
      />
      <div id="places" role="listbox" aria-label="Results" class="places">
        {found.map((destination, index) => (
          // biome-ignore lint/a11y/useKeyWithClickEvents: the input above handles the keys.
          // biome-ignore lint/a11y/useFocusableInteractive: the focus stays in the input.
          <div
            key={`${destination.kind} ${destination.name}`}
            id={`place-${index}`}
            role="option"
            aria-selected={index === at}
            onClick={() => open(destination)}
          >
            {destination.name} <span class="soft">{destination.kind}</span>
          </div>
        ))}
      </div>
      {found.length === 0 ? (
        <p class="soft">{isPending ? 'Searching …' : 'Nothing has such a name.'}</p>
      ) : null}
    </Frame>
  )
}
