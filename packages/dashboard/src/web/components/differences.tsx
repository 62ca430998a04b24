import { diffLines } from 'diff'

/** Finding a longer difference would block the page, so both texts are then shown whole. */
const maxEditLength = 2_000

/** Shows a text, and marks the lines in which it differs from an earlier one. */
export function Differences({ before, after }: { before: string; after: string }) {
  const parts = diffLines(before, after, { maxEditLength }) ?? [
    { value: before, added: false, removed: true },
    { value: after, added: true, removed: false },
  ]
  return (
    <pre class="content differences">
      {parts.map(({ value, added, removed }, index) => {
        const Tag = added ? 'ins' : removed ? 'del' : 'span'
        return <Tag key={`${index} ${value}`}>{value}</Tag>
      })}
    </pre>
  )
}
