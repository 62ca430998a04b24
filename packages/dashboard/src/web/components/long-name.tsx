/** The number of characters at the end of a name that stay visible. `.name-start` leaves room for them. */
const endLength = 9
/** Names up to this length fit everywhere. */
const shortLength = 14

/**
 * Shows a name on one line, with an ellipsis in the middle if the name does not fit. The names of topics and
 * groups often share a long prefix, so an ellipsis at the end would make them all look the same.
 *
 * A link around the name needs an `aria-label`, because screen readers would announce the two parts as two
 * words.
 */
export function LongName({ name }: { name: string }) {
  const characters = [...name]
  if (characters.length <= shortLength) return <>{name}</>
  return (
    <>
      <span class="name-start">{characters.slice(0, -endLength).join('')}</span>
      {characters.slice(-endLength).join('')}
    </>
  )
}
