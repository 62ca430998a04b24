import { join } from 'node:path'
import { preview } from 'vite'
import { root } from '../release/published.ts'

/** Serves site/dist/ to this machine only. VitePress's own server would listen on all addresses. */
export async function serveSite(port: number, base = '/'): Promise<{ url: string; close(): Promise<void> }> {
  const server = await preview({
    root: join(root, 'site'),
    base,
    configFile: false,
    appType: 'mpa',
    preview: { host: '127.0.0.1', port },
  })
  return { url: server.resolvedUrls!.local[0]!, close: () => server.close() }
}
