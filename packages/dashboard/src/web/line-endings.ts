/** The text as a `<textarea>` holds it, with LF at the end of each line. */
export function withLineFeeds(text: string): string {
  return text.replace(/\r\n?/g, '\n')
}

/**
 * Applies an edit of a `<textarea>` to the text that it shows. The line endings outside the edited part stay
 * as they are. New lines get CRLF if the text's first line has it.
 */
export function applyEdit(text: string, edited: string): string {
  if (!text.includes('\r')) return edited
  const shown = withLineFeeds(text)
  const shorter = Math.min(shown.length, edited.length)
  let before = 0
  while (before < shorter && shown[before] === edited[before]) before++
  let after = 0
  while (after < shorter - before && shown.at(-after - 1) === edited.at(-after - 1)) after++
  const characters = text.match(/\r\n|./gs)!
  const ending = /\r?\n/.exec(text)?.[0] ?? '\n'
  return [
    characters.slice(0, before).join(''),
    edited.slice(before, edited.length - after).replaceAll('\n', ending),
    characters.slice(characters.length - after).join(''),
  ].join('')
}
