import { rawJSON } from '@vivarium/platform/internal/base'

/** Refuses what JSON would silently turn into null or `{}`. */
export function stringifyExact(value: unknown): string {
  const text: string | undefined = JSON.stringify(value, (name, part) => {
    if (typeof part === 'bigint') return rawJSON(String(part))
    if (typeof part === 'number' && !Number.isFinite(part))
      throw new TypeError(`JSON cannot hold ${part}${name === '' ? '' : ` in '${name}'`}`)
    return refuseHidden(name, part)
  })
  if (text === undefined) throw new TypeError(`JSON cannot hold a value of type ${typeof value}`)
  return text
}

/** Refuses promises, Maps and Sets, which JSON writes as `{}` without their content. */
export function refuseHidden(name: string, part: unknown): unknown {
  if (typeof part !== 'object') return part
  const place = name === '' ? '' : ` in '${name}'`
  if (part instanceof Promise) throw new TypeError(`the promise${place} is not valid JSON; await it first`)
  if ((part instanceof Map || part instanceof Set) && part.size > 0)
    throw new TypeError(
      `JSON would lose the entries of the ${part.constructor.name}${place}; use an array or a plain object, or a format of your own`,
    )
  return part
}
