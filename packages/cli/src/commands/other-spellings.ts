/** Beginnings of command lines that users bring from other tools, such as rpk, and what they mean here. */
const spellings: ReadonlyMap<string, string> = new Map([
  ['topic produce', 'produce'],
  ['topic consume', 'consume'],
  ['cluster info', 'brokers'],
  ['cluster health', 'doctor'],
  ['registry schema', 'schemas'],
  ['registry subject', 'schemas'],
  ['security acl', 'acls'],
  ['topic', 'topics'],
  ['group', 'groups'],
  ['consumer-groups', 'groups'],
  ['config', 'configs'],
  ['acl', 'acls'],
  ['broker', 'brokers'],
  ['schema', 'schemas'],
  ['subjects', 'schemas'],
  ['alert', 'alerts'],
  ['silence', 'alerts silence'],
  ['health', 'doctor'],
])

/** Rewrites the first words of a command line if they are another spelling of a command. */
export function respelled(argv: readonly string[]): string[] {
  for (const length of [2, 1]) {
    const meaning = spellings.get(argv.slice(0, length).join(' '))
    if (meaning !== undefined) return [...meaning.split(' '), ...argv.slice(length)]
  }
  // Apache's scripts, as the manual and other tutorials write them.
  return argv.map((word, index) => (index === 0 ? word.replace(/\.sh$/, '') : word))
}
