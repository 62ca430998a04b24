import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { registerHooks } from 'node:module'

/** A piece of correct code, and the buggy code that replaces it. */
interface Change {
  /** Path below `packages/`. */
  file: string
  right: string
  wrong: string
}

/** A bug to plant in the code, to check that a simulation finds it (mutation testing). */
export interface Mistake extends Change {
  /** Further changes that belong to the bug. */
  also?: readonly Change[]
}

/** Plants a bug into every module that is loaded from now on. */
export function plant(mistake: Mistake): void {
  for (const { file, right, wrong } of changesOf(mistake))
    registerHooks({
      load(url, context, nextLoad) {
        const loaded = nextLoad(url, context)
        if (!url.endsWith(`/packages/${file}`)) return loaded
        const source = String(loaded.source)
        assert.ok(source.includes(right), `${file} has no "${right}"`)
        return { ...loaded, source: source.replace(right, () => wrong) }
      },
    })
}

/** Returns the bugs that no longer apply, because the code that they replace has changed. */
export function misplaced(mistakes: Readonly<Record<string, Mistake>>): string[] {
  return Object.entries(mistakes).flatMap(([name, mistake]) =>
    changesOf(mistake)
      .filter(({ file, right }) => textOf(file).split(right).length !== 2)
      .map(({ file }) => `${file}: ${name}`),
  )
}

function changesOf(mistake: Mistake): readonly Change[] {
  return [mistake, ...(mistake.also ?? [])]
}

function textOf(file: string): string {
  return readFileSync(new URL(`../../${file}`, import.meta.url), 'utf8')
}
