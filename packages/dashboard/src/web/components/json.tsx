import { useMemo, useState } from 'preact/hooks'

/**
 * JSON longer than this is shown without highlighting or folding, which would need thousands of DOM elements.
 */
const maxLength = 100_000
const token = /("(?:[^"\\]|\\.)*"?)(\s*:)?|-?\d[\d.eE+-]*|\b(?:true|false|null)\b/g

/**
 * Colours the keys and values of JSON, which may be cut off. Nothing is parsed, so numbers keep all their
 * digits.
 */
export function Coloured({ json }: { json: string }) {
  const parts = []
  let at = 0
  for (const { 0: all, 1: text, 2: colon, index } of json.matchAll(token)) {
    const kind =
      colon !== undefined ? 'key' : text !== undefined ? 'string' : /^[tfn]/.test(all) ? 'word' : 'number'
    parts.push(json.slice(at, index), <span class={`json-${kind}`}>{text ?? all}</span>)
    at = index + (text ?? all).length
  }
  return <>{[...parts, json.slice(at)]}</>
}

/** Shows the result of `prettyJson`, with a button to fold each object and list. */
export function FoldingJson({ pretty }: { pretty: string }) {
  const [folded, setFolded] = useState<ReadonlySet<number>>(new Set())
  const lines = useMemo(() => pretty.split('\n'), [pretty])
  if (pretty.length > maxLength) return <pre class="content">{pretty}</pre>
  const rows = []
  for (let at = 0; at < lines.length; at++) {
    const start = at
    const line = lines[start]!
    const indent = line.search(/\S/)
    const isFolded = folded.has(start) && /[{[]$/.test(line)
    if (isFolded)
      do at++
      while (lines[at]!.search(/\S/) > indent)
    rows.push(
      <span key={start} class="json-line">
        {!/[{[]$/.test(line) ? null : (
          <button
            type="button"
            aria-label={`${isFolded ? 'Unfold' : 'Fold'} line ${start + 1}`}
            aria-expanded={!isFolded}
            onClick={() =>
              setFolded(
                new Set(isFolded ? [...folded].filter(lineIndex => lineIndex !== start) : [...folded, start]),
              )
            }
          />
        )}
        <Coloured json={line} />
        {isFolded ? ` … ${lines[at]!.trim()}` : ''}
        {at < lines.length - 1 ? '\n' : ''}
      </span>,
    )
  }
  return <pre class="content json">{rows}</pre>
}
