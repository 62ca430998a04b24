import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { connect } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after } from 'node:test'
import { freePort } from '../../test-support/src/free-ports.ts'
import { until } from '../../test-support/src/until.ts'

/** The location block of docs/guides/dashboard.md. */
export function documentedLocation(upstream: string): string {
  return `location /kafka/ { proxy_pass ${upstream}; proxy_read_timeout 1h; client_max_body_size 0; }`
}

/** Runs nginx with one server block. */
export async function startNginx(program: string, port: number, locations: string): Promise<AsyncDisposable> {
  const folder = await mkdtemp(join(tmpdir(), 'nginx-'))
  const temporary = ['client_body', 'proxy', 'fastcgi', 'uwsgi', 'scgi'].map(
    name => `${name}_temp_path ${name};`,
  )
  await writeFile(
    join(folder, 'nginx.conf'),
    `${process.getuid?.() === 0 ? 'user root;' : ''} daemon off; master_process off; pid nginx.pid; error_log stderr crit; events {}
    http { access_log off; ${temporary.join(' ')} server { listen 127.0.0.1:${port}; ${locations} } }`,
  )
  const child = spawn(program, ['-p', folder, '-c', 'nginx.conf', '-e', 'stderr'], {
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  const exit = once(child, 'exit')
  await until(() => {
    const socket = connect(port, '127.0.0.1')
    return once(socket, 'connect').then(
      () => socket.destroy() !== null,
      () => false,
    )
  })
  return {
    async [Symbol.asyncDispose]() {
      child.kill('SIGKILL')
      await exit
      await rm(folder, { recursive: true })
    },
  }
}

const { NGINX_PROGRAM } = process.env
const port = NGINX_PROGRAM === undefined ? 0 : await freePort()
let running: AsyncDisposable | undefined
after(() => running?.[Symbol.asyncDispose]())

/** If NGINX_PROGRAM names that program, the browser tests reach the dashboard through it, below a path. */
export const publicUrl = NGINX_PROGRAM === undefined ? undefined : `http://localhost:${port}/kafka`
export const publicUrlOptions = publicUrl === undefined ? [] : ['--public-url', publicUrl]

/** Returns the URL at which the browser opens a dashboard, without a final slash. */
export async function expose(dashboardPort: number): Promise<string> {
  const direct = `http://127.0.0.1:${dashboardPort}`
  if (NGINX_PROGRAM !== undefined) running = await startNginx(NGINX_PROGRAM, port, documentedLocation(direct))
  return publicUrl ?? direct
}
