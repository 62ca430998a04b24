import assert from 'node:assert/strict'
import { fileURLToPath } from 'node:url'
import { ServerProcess, sourceFlags } from '../../test-support/src/server-process.ts'
import { until } from '../../test-support/src/until.ts'

const main = fileURLToPath(new URL('../src/main.ts', import.meta.url))

/** Runs `vivarium watch` until `parts` is disposed of. Resolves when the dashboard shows samples. */
export async function startWatching(parts: AsyncDisposableStack, args: readonly string[], program?: string) {
  const child = program
    ? new ServerProcess(program, ['watch', ...args])
    : new ServerProcess(process.execPath, [...sourceFlags, main, 'watch', ...args])
  const stop = () => child.stop('SIGTERM')
  parts.defer(stop)
  const url = await until(
    () => {
      if (child.hasExited) throw new Error(child.output)
      return /The dashboard is at (\S+)\n/.exec(child.output)?.[1]
    },
    () => child.output,
  )
  const { origin, searchParams } = new URL(url)
  const token = searchParams.get('token')
  /** The headers that open the dashboard. */
  const headers: Record<string, string> = token === null ? {} : { authorization: `Bearer ${token}` }
  /** The first event of the dashboard's live stream. */
  const live = async () => {
    let text = ''
    for await (const chunk of (await fetch(`${origin}/api/live`, { headers })).body!.pipeThrough(
      new TextDecoderStream(),
    )) {
      text += chunk
      const data = /^data: (.*)\n/m.exec(text)?.[1]
      if (data !== undefined) return JSON.parse(data)
    }
  }
  await until(
    async () =>
      (await live().catch(error => assert.fail(`${error.message}\n${child.output}`))).lastDataMs !== null,
    () => child.output,
  )
  return { origin, token, headers, live, stop, output: () => child.output }
}
