import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { registerHooks } from 'node:module'

/** A piece of correct code, and the buggy code that replaces it. */
interface Change {
  /** Path below `packages/`. */
  file: string
  /** Code that occurs once in the file. */
  right: string
  wrong: string
}

/** A bug to plant in the code, to check that a simulation or a test finds it (mutation testing). */
export interface PlantedBug extends Change {
  /** Further changes that belong to the bug. */
  also?: readonly Change[]
}

/** Plants a bug into every module that is loaded from now on. */
export function plant(bug: PlantedBug): void {
  for (const { file, right, wrong } of changesOf(bug))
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
export function staleAmong(bugs: Readonly<Record<string, PlantedBug>>): string[] {
  return Object.entries(bugs).flatMap(([name, bug]) =>
    changesOf(bug)
      .filter(({ file, right }) => textOf(file).split(right).length !== 2)
      .map(({ file }) => `${file}: ${name}`),
  )
}

function changesOf(bug: PlantedBug): readonly Change[] {
  return [bug, ...(bug.also ?? [])]
}

function textOf(file: string): string {
  return readFileSync(new URL(`../../${file}`, import.meta.url), 'utf8')
}
