/** Parses the labels of a line in Prometheus' text format. */
export function labelsIn(line: string): Record<string, string> {
  const found = line.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)
  const plain = (text: string) => text.replace(/\\(.)/g, (_, sign) => (sign === 'n' ? '\n' : sign))
  return Object.fromEntries(Array.from(found, ([, name, text]) => [name!, plain(text!)]))
}
