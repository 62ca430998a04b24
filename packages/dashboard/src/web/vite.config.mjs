import preact from '@preact/preset-vite'
import { defineConfig, Visitor } from 'vite'

/** zod probes for `eval`, which the page's Content Security Policy reports as an error. */
const withoutZod = {
  name: 'without-zod',
  enforce: 'pre',
  resolveId(name, importer) {
    if (name === 'zod') this.error(`${importer} imports zod. The page may import only types from that file`)
  },
}

/** The fields with which a rule finds and explains its alerts. Only the monitor reads them. */
const monitorsFields =
  /^(when|entry|advice|adviceFor|find|read|summarize|matches|counts|blame|unless|isHarmless|isUnobservable)$/

/** The page needs only the `Relations` of the monitor's rules. The other fields would add a third to its size. */
const onlyRelations = {
  name: 'only-relations',
  transform(code, id) {
    if (!/monitor\/src\/rules\/[\w/-]+-(rules|patterns)\.ts$/.test(id)) return null
    const unused = []
    const visitor = new Visitor({
      ObjectExpression({ properties }) {
        const isRule = properties.some(({ key }) => key?.name === 'when' || key?.name === 'entry')
        if (isRule) unused.push(...properties.filter(({ key }) => monitorsFields.test(key?.name)))
      },
    })
    visitor.visit(this.parse(code))
    let kept = ''
    let position = 0
    for (const { start, end } of unused.sort((a, b) => a.start - b.start)) {
      if (start < position) continue
      // An empty spread takes the field's place, so that the commas stay right.
      kept += `${code.slice(position, start)}...{}`
      position = end
    }
    return kept + code.slice(position)
  },
}

export default defineConfig({
  // The server may be below any path.
  base: './',
  plugins: [preact({ prefreshEnabled: false, devToolsEnabled: false }), withoutZod, onlyRelations],
  build: {
    license: { fileName: 'licenses.md' },
    outDir: '../../dist/web',
    emptyOutDir: true,
    target: 'es2023',
    // Browsers of these versions support light-dark(). For older ones, Vite replaces it by code that ignores
    // the colour switch.
    cssTarget: ['chrome123', 'firefox120', 'safari17.5'],
    modulePreload: { polyfill: false },
  },
})
