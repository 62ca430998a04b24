import { useState } from 'preact/hooks'
import { closeDialog, Dialog } from '../components/dialog.tsx'
import { TextField } from '../components/inputs.tsx'
import { href, param } from '../location.ts'
import { savedNames } from './view.ts'

type Saved = [name: string, params: Record<string, string>][]

const storageKey = (topic: string) => `filters of ${topic}`

/** The filters that this browser has saved for a topic. */
export function SavedFilters({ topic }: { topic: string }) {
  const [saved, setSaved] = useState<Saved>(() => JSON.parse(localStorage.getItem(storageKey(topic)) ?? '[]'))
  const [name, setName] = useState('')
  const without = (unwanted: string) => saved.filter(([filterName]) => filterName !== unwanted)
  const store = (list: Saved) => {
    localStorage.setItem(storageKey(topic), JSON.stringify(list))
    setSaved(list)
  }
  return (
    <Dialog
      title="Saved filters"
      action="Save"
      obstacle={name.trim() === '' ? 'Enter a name.' : null}
      run={async () => {
        const params = savedNames.flatMap(paramName =>
          param(paramName) === '' ? [] : [[paramName, param(paramName)]],
        )
        store([...without(name.trim()), [name.trim(), Object.fromEntries(params)]])
        return `Saved the filter ${name.trim()}`
      }}
    >
      {saved.length === 0 ? null : (
        <ul class="saved-filters">
          {saved.map(([filterName, params]) => (
            <li key={filterName}>
              <a href={href(['topics', topic], params)} onClick={closeDialog}>
                {filterName}
              </a>
              <button
                type="button"
                class="quiet"
                aria-label={`Delete ${filterName}`}
                onClick={() => store(without(filterName))}
              >
                Delete
              </button>
            </li>
          ))}
        </ul>
      )}
      <TextField
        label="Save the current filter as"
        hint="With its columns and order, in this browser. To share it, send the URL."
        value={name}
        onInput={setName}
      />
    </Dialog>
  )
}
