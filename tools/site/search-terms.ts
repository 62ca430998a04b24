// Turns pages and questions into the terms of the site's search. VitePress sends these functions to the browser
// as text, so they must not use anything outside their bodies.

/**
 * Splits a text into words. A compound name yields itself and its parts, so that `NotEnoughReplicasException`,
 * `NOT_ENOUGH_REPLICAS` and "not enough replicas" find each other, and the exact name ranks highest.
 */
export const tokenize = (text: string): string[] => {
  const plain = text
    .replace(/&#39;|’/g, "'")
    .replace(/&\w+;|'s\b|\b(org\.apache|javax?)(\.[a-z]+)+\./g, ' ')
    .replace(/\b(can't|won't|cannot)\b|n't\b/gi, ' not')
    .replace(/\bset up\b/gi, ' ')
    .replace(/ZooKeeper/g, 'Zookeeper')
    .replace(/(?<=[a-z])Exception\b/g, '')
  const names = plain.match(/[\p{L}\p{N}]+([._][\p{L}\p{N}]+)*/gu) ?? []
  return names.flatMap(name => {
    const parts = name.split(/[._]|(?<=[a-z])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z]{2})/)
    if (parts.length === 1) return parts
    // The search also matches prefixes. Without the leading dot, "log" would score again for every `log.*`.
    if (name.includes('.')) return [`.${name}`, ...parts]
    // The dot also marks the names of settings, and those of ZooKeeper are in camel case.
    return [parts.join(''), ...(/^[a-z]+[A-Z]/.test(name) ? [`.${name}`] : []), ...parts]
  })
}

/**
 * Drops filler words and word endings, so that "adding brokers" matches "add a broker". MiniSearch passes a
 * `field` only for the words of a page, which are also indexed under their everyday synonyms.
 */
export const processTerm = (term: string, field?: string): string[] => {
  const fillers =
    /^(an?|the|how|what|which|where|why|do|does|can|could|should|i|it|my|you|to|of|in|on|is|are|was|be|has|have|for|with|and|or|vs|this|that|there|as|set)$/
  const synonyms = [
    ['record', 'messag'],
    ['tls', 'ssl'],
    ['several', 'multipl'],
    ['delet', 'remov'],
  ]
  const word = term.toLowerCase()
  if (fillers.test(word)) return []
  // Like the name of a setting, this word gets a dot. Its stem would be the verb "set".
  if (/^settings?$/.test(word)) return ['.setting']
  const stem = word
    .replace(/(?<=.{2})ie[sd]$/, 'y')
    .replace(/(?<=.{2}[^s])s$/, '')
    .replace(/(?<=.{2}([gnpt]))\1(ing|ed)$|(?<=.{3})(ing|ed|e)$/, '')
  if (field === undefined) return [stem]
  return synonyms.find(group => group.includes(stem)) ?? [stem]
}
