/** Spreadsheets run a cell that begins like this as a formula. */
const formula = /^\s*[=+\-@＝＋－＠]|^[\t\r\n]/
/** Spreadsheets convert a cell like this: they drop leading zeros, round long ids, and take `1-2` for a date. */
const convertible = /^\s*\.?\d[\d\s.,:/%eE+-]*$/
/** A number that stays as it is. */
const plainNumber = /^-?(0|[1-9]\d{0,10})(\.\d{0,3}[1-9])?$/

function needsApostrophe(text: string): boolean {
  const bare = text.replace(/^'+/, '')
  return (formula.test(bare) || convertible.test(bare)) && !plainNumber.test(bare)
}

/** Formats a cell as in RFC 4180, with an apostrophe before text that a spreadsheet would run or change. */
export function csvCell(text: string): string {
  const safe = needsApostrophe(text) ? `'${text}` : text
  return /[",;\t\r\n]/.test(safe) ? `"${safe.replaceAll('"', '""')}"` : safe
}

/** Removes the apostrophe that `csvCell` has added. */
export function textOfCell(cell: string): string {
  return cell.startsWith("'") && needsApostrophe(cell) ? cell.slice(1) : cell
}
