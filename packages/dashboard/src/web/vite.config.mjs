import preact from '@preact/preset-vite'
import { defaultClientConditions, defineConfig } from 'vite'

/** zod probes for `eval`, which the page's Content Security Policy reports as an error. */
const withoutZod = {
  name: 'without-zod',
  enforce: 'pre',
  resolveId(name, importer) {
    if (name === 'zod') this.error(`${importer} imports zod. The page may import only types from that file`)
  },
}

export default defineConfig({
  // The server may be below any path.
  base: './',
  plugins: [preact({ prefreshEnabled: false, devToolsEnabled: false }), withoutZod],
  // Code shared with other packages comes from their sources.
  resolve: { conditions: ['source', ...defaultClientConditions] },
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
