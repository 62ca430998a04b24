import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { type Plugin, preview } from 'vite'
import { root } from '../release/published.ts'

const built = join(root, 'site', 'dist')

/** Answers a request for a missing page with 404.html, as hosts of static sites do. */
const notFoundPage: Plugin = {
  name: 'not-found-page',
  // Vite calls the returned function after it has installed the middleware that maps a folder to its
  // index.html.
  configurePreviewServer: server => () => {
    server.middlewares.use((request, response, next) => {
      const [path = '/'] = (request.url ?? '/').split('?')
      if (path.endsWith('.html') && existsSync(join(built, path))) return next()
      response.writeHead(404, { 'content-type': 'text/html; charset=utf-8' })
      response.end(readFileSync(join(built, '404.html')))
    })
  },
}

/** Serves site/dist/ to this machine only. VitePress's own server would listen on all addresses. */
export async function serveSite(port: number, base = '/'): Promise<{ url: string; close(): Promise<void> }> {
  const server = await preview({
    root: join(root, 'site'),
    base,
    configFile: false,
    appType: 'mpa',
    plugins: [notFoundPage],
    preview: { host: '127.0.0.1', port },
  })
  return { url: server.resolvedUrls!.local[0]!, close: () => server.close() }
}
