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
  'áéíšž', // Slavic names that need no other letter: Tomáš
].map(letters => new Set(letters))

const accent = '[À-ÖØ-öø-ÿŒœŠšŽžŸ]'
const letter = `(?:[A-Za-z]|${accent})`
const punctuation = '\u00a0«»‘’‚“”„–—…¿¡'
const word = new RegExp(`${letter}+`, 'g')

/** Western idioms that the patterns below would take for another encoding. */
const idioms = new RegExp(
  [
    '(?<![^\\0-~])(?:£(?:k|m|bn)|(?:JP|CN)¥|(?:N|k?)m[²³][ah]?)(?![A-Za-z]|[^\\0-~])', // £m, JP¥100, Nm³/h
    '(?<![^\\0-@])(?:€{2,4}|•{3,}|§§(?=[ \\d])|†|[ÄÖÜÅÆØÞ](?=\\.))(?![^\\0-@])', // €€, •••• 1234, §§ 3, †1920, Þ.
    '(?<=[A-Z]:)ää(?![^\\0-@])', // Finnish: XML:ää
  ].join('|'),
  'g',
)

/** Letters of Windows-1250 and Windows-1254, in places where no Western language has their counterparts. */
const eastern = new RegExp(
  [
    'ñ(?![aeiouáéíóú])', // ń: Gdańsk
    'œ(?:[mprwæ]|$)', // ś: Oświęcim
    'iæ$', // ć: Petrović
    'è[ae]', // č: Kovačević
    'ì(?!th|nh)[a-z]{2}', // ě: Věra
    'yý|[dmrsz]ý$', // ı: Yılmaz
  ].join('|'),
  'i',
)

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
  const whole = windows1252.decode(bytes)
  const text = whole.replace(idioms, ' ')
  if (foreign.test(text)) return null
  for (const { 0: letters, index } of text.matchAll(word))
    if (!isWesternWord(letters, text[index - 1], text[index + letters.length])) return null
  return whole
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
  // Þ and Ð are also the Turkish letters Ş and Ğ, so a Þ inside a word needs a second sign of Icelandic.
  const isIcelandic = /[áéíóúæ]|þ(?:ing|j)|alþ/i.test(letters)
  const hasMisplaced =
    /^[ðß]/i.test(letters) || (/.þ/i.test(letters) && !isIcelandic) || eastern.test(letters)
  const hasMixedCase =
    /(?![a-zß])\p{Ll}(?![A-Z])\p{Lu}|.(?![A-Z])\p{Lu}(?![a-zß])\p{Ll}|\p{Ll}(?![A-Z])\p{Lu}{2}/u.test(letters)
  return !hasLongRun && !hasMisplaced && !hasMixedCase
}
