import { useState } from 'preact/hooks'
import { closeDialog, Dialog, Field, openDialog } from '../components/dialog.tsx'
import { href, param } from '../location.ts'
import { savedNames } from './view.ts'

type Saved = [name: string, params: Record<string, string>][]

const storageKey = (topic: string) => `filters of ${topic}`

/** Opens the filters that this browser has saved for a topic. */
export function SavedFilters({ topic }: { topic: string }) {
  return (
    <button type="button" onClick={() => openDialog(<SavedFiltersDialog topic={topic} />)}>
      Saved filters …
    </button>
  )
}

function SavedFiltersDialog({ topic }: { topic: string }) {
  const [saved, setSaved] = useState<Saved>(() => JSON.parse(localStorage.getItem(storageKey(topic)) ?? '[]'))
  const [name, setName] = useState('')
  const without = (unwanted: string) => saved.filter(([one]) => one !== unwanted)
  const store = (list: Saved) => {
    localStorage.setItem(storageKey(topic), JSON.stringify(list))
    setSaved(list)
  }
  return (
    <Dialog
      title="Saved filters"
      action="Save"
      isReady={name.trim() !== ''}
      run={async () => {
        const params = savedNames.flatMap(one => (param(one) === '' ? [] : [[one, param(one)]]))
        store([...without(name.trim()), [name.trim(), Object.fromEntries(params)]])
        return `Saved the filter ${name.trim()}`
      }}
    >
      {saved.length === 0 ? null : (
        <ul class="saved-filters">
          {saved.map(([one, params]) => (
            <li key={one}>
              <a href={href(['topics', topic], params)} onClick={closeDialog}>
                {one}
              </a>
              <button
                type="button"
                class="quiet"
                aria-label={`Delete ${one}`}
                onClick={() => store(without(one))}
              >
                Delete
              </button>
            </li>
          ))}
        </ul>
      )}
      <Field
        label="Save the current filter as"
        hint="With its columns and order, in this browser. To share it, send the URL."
      >
        <input value={name} autocomplete="off" onInput={event => setName(event.currentTarget.value)} />
      </Field>
    </Dialog>
  )
}
