// Judges a change of settings against what is stored, and against what programs have described. Pure.
import { nearest } from '@vivarium/platform'
import { type Description, parseSetting, type SettingTexts } from '@vivarium/zookeeper-client/internal'

type Descriptions = ReadonlyMap<string, Description>

const maxNamed = 20

/** Says why programs reject a text, as in "is not a number". Returns null if its type is right. */
export function problemOf(description: Description | undefined, text: string | null): string | null {
  if (description === undefined || text === null) return null
  return parseSetting(description.type, text).problem ?? null
}

/** The settings whose text has the wrong type, each with its problem. */
export function invalidAmong(
  texts: SettingTexts,
  descriptions: Descriptions,
): [name: string, problem: string][] {
  return [...texts].flatMap(([name, text]): [string, string][] => {
    const problem = problemOf(descriptions.get(name), text)
    return problem === null ? [] : [[name, problem]]
  })
}

/** The reasons to refuse changes that are not forced. They leave out the values, which may be secrets. */
export function objectionsTo(changes: SettingTexts, descriptions: Descriptions): string[] {
  return [...changes].flatMap(([name, text]) => {
    if (text === null) return []
    if (!descriptions.has(name)) {
      const near = nearest(name, [...descriptions.keys()])
      const known =
        descriptions.size === 0
          ? '.'
          : `. The described ones are ${[...descriptions.keys()].slice(0, maxNamed).join(', ')}${descriptions.size > maxNamed ? ' and more' : ''}.`
      return [
        `No program has described a setting ${name}${near === null ? known : `; did you mean ${near}?`}`,
      ]
    }
    const problem = problemOf(descriptions.get(name), text)
    return problem === null ? [] : [`The new value of ${name} ${problem}.`]
  })
}

/** The settings whose new value only a program can check. */
export function uncheckedAmong(changes: SettingTexts, descriptions: Descriptions): string[] {
  return [...changes.keys()].filter(name => changes.get(name) !== null && descriptions.get(name)?.hasSchema)
}
