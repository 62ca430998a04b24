// `npm run example -- NAME` runs `examples/NAME/start.ts` on the cluster of `npm start`.
// `npm run example -- tutorials/NAME ARGUMENTS` runs one program of the tutorials.
import { globSync } from 'node:fs'

const find = (pattern: string) =>
  globSync(pattern, { cwd: import.meta.dirname }).map(path => path.replaceAll('\\', '/'))
const applications = find('*/start.ts').map(path => path.replace('/start.ts', ''))
const [name = ''] = process.argv.slice(2)

if (applications.includes(name)) {
  await import(`./${name}/start.ts`)
} else if (find('tutorials/*.ts').includes(`${name}.ts`)) {
  // The program gets the same arguments as with `node NAME.ts ARGUMENTS`.
  process.argv.splice(2, 1)
  await import(`./${name}.ts`)
} else {
  console.error(`usage: npm run example -- ${applications.join(' | ')} | tutorials/NAME`)
  process.exit(2)
}
