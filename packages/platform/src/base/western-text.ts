/**
 * Recognises Western European text in Windows-1252.
 *
 * Almost any bytes are valid in that encoding, so only the result can tell. Western text has a few accents among
 * ASCII letters, and each word takes them from one language: Größe, ação. Text in GBK, Shift JIS, Windows-1251 or
 * Windows-1250 turns into runs of accents and symbols instead: ±±¾©, Ìîñêâà, Wa³êsa.
 */

const windows1252 = new TextDecoder('windows-1252')

const alphabets = [
  'äöüßé', // German
  'àâæçéèêëîïôœùûüÿ', // French, Dutch
  'áéíóúüñ', // Spanish
  'áàâãçéêíóôõúü', // Portuguese
  'àçèéìíîïòóùúü', // Italian, Catalan
  'æøåéäöü', // Danish, Norwegian, Swedish
  'äöåõüšž', // Finnish, Estonian
  'áðéíóúýþæöø', // Icelandic, Faroese
].map(letters => new Set(letters))

const accent = '[À-ÖØ-öø-ÿŒœŠšŽžŸ]'
const letter = `(?:[A-Za-z]|${accent})`
const punctuation = '\u00a0«»‘’‚“”„–—…¿¡'
const word = new RegExp(`${letter}+`, 'g')

/** Patterns that Western text does not have. */
const foreign = new RegExp(
  [
    // Unassigned bytes, and symbols that are far more likely to be part of another encoding.
    '[\u0080-\u009fƒˆ˜†‡¤¦¨¬¯¶¸]',
    // Symbols that never begin a word, or never end one.
    `[£¥¢²³¹¼½¾±÷‰‚]${letter}`,
    `${letter}[¥¢¹¼½¾±÷§¿¡‚]`,
    `${accent}[²³£µºª°©×]`,
    '(?<![A-Za-z])(?!(?:[a-z]?[A-Za-z]|ft|in)[²³])[A-Za-z]+³',
    // Symbols that never stand inside a word.
    `${letter}[«»‹›“”„©®™•€]${letter}`,
    // Two symbols in a row, unless one of them is punctuation.
    `(?:(?!${accent})[^\\0-~${punctuation}]){2}`,
    // Spanish marks that open no sentence.
    '[¿¡](?![A-Za-z0-9¿¡\u00a0 "«“]|[ÁÉÍÓÚÑáéíóúñ][A-Za-z ])',
    // A long run without any ASCII character.
    '[^\\0-~\u00a0]{5}',
  ].join('|'),
)

/** Returns the text if the bytes read as Western text in Windows-1252, and null otherwise. */
export function decodeWestern(bytes: Uint8Array): string | null {
  const text = windows1252.decode(bytes)
  if (foreign.test(text)) return null
  for (const { 0: letters, index } of text.matchAll(word))
    if (!isWesternWord(letters, text[index - 1], text[index + letters.length])) return null
  return text
}

function isWesternWord(letters: string, before = ' ', after = ' '): boolean {
  const accents = letters.replace(/[A-Za-z]/g, '')
  if (accents === '') return true
  if (!alphabets.some(alphabet => alphabet.isSupersetOf(new Set(accents.toLowerCase())))) return false
  if (accents === letters) {
    // Beside a symbol, a lone accent is probably one half of a double-byte character.
    const isApart = (neighbour: string) => /[\0-~\u00a0‘’“”„…]/.test(neighbour)
    const isAlone = isApart(after) && (isApart(before) || after === ' ')
    return isAlone && /^([àáåèéíóôöøú]|çà|þá|þó|þú)$/i.test(letters)
  }
  const hasLongRun = /[^A-Za-z]{4}/.test(letters)
  // Þ begins a word in Icelandic. Elsewhere, it and Ð are the Turkish letters Ş and Ğ.
  const hasMisplaced = /.þ|^ð|^ß/i.test(letters)
  const hasMixedCase =
    /(?![a-zß])\p{Ll}(?![A-Z])\p{Lu}|.(?![A-Z])\p{Lu}(?![a-zß])\p{Ll}|\p{Ll}(?![A-Z])\p{Lu}{2}/u.test(letters)
  return !hasLongRun && !hasMisplaced && !hasMixedCase
}
