const secretWords = 'passw|passphrase|pwd|secret|jaas|credential|user\\.info'
const secretNames = [new RegExp(`${secretWords}|(^|[._-])(api)?(key|token)$`, 'i'), /[a-z](Key|Token)$/]
const secretValues = [
  // A URL can have credentials before its host, or in its query.
  /:\/\/[^\s,]{0,2000}[@?]/,
  // A connection string or a JSON object can have them in a field.
  new RegExp(`(${secretWords}|token|(api|access|private)[._-]?key)\\w{0,40}["']?\\s?[=:]`, 'i'),
  /-----BEGIN [A-Z ]{0,40}PRIVATE KEY/,
]

/** Guesses whether a setting holds a password, a key or a token. */
export function looksLikeCredential(name: string, value: string): boolean {
  return secretNames.some(pattern => pattern.test(name)) || secretValues.some(pattern => pattern.test(value))
}
