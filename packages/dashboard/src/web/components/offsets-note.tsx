/** Says that a number is a difference of offsets, and may therefore be higher than the number of records. */
export function OffsetsNote({ subject }: { subject: string }) {
  return (
    <p class="footnote">
      {subject} counted by offsets, which include transaction markers, aborted records, and records that
      compaction has removed.
    </p>
  )
}
