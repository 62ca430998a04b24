import { type Clock, type Log, sleep } from '@vivarium/platform'

const pauseMs = 1_000
/** Interval at which the warning about an unresolvable host name is repeated. */
const warnEvery = 30

/**
 * Errors for a host name that does not resolve. It may resolve later: a container often starts before its DNS
 * record exists.
 */
const unresolvedCodes: ReadonlySet<string> = new Set(['ENOTFOUND', 'EAI_AGAIN'])

/**
 * Retries `listen` every second while the server's own host name does not resolve. After other errors, gives
 * up after `maxAttempts` attempts (0 means no limit). Rejects with the last error.
 */
export async function listenWithRetries<T>(
  listen: () => Promise<T>,
  { clock, log }: { clock: Clock; log: Log },
  {
    key,
    host,
    maxAttempts,
    isOver,
  }: { key: string; host: string; maxAttempts: number; isOver: () => boolean },
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await listen()
    } catch (error) {
      const { code = '' } = ((error as Error).cause ?? error) as NodeJS.ErrnoException
      const isUnresolved = unresolvedCodes.has(code)
      if (isOver() || (!isUnresolved && attempt === maxAttempts)) throw error
      if (!isUnresolved) log.warn(`Cannot listen for ${key} yet, retrying: ${(error as Error).message}`)
      else if (attempt % warnEvery === 1)
        log.warn(
          `${host} does not resolve yet, so this server cannot listen there (${key}). Waiting for DNS or /etc/hosts to resolve it`,
        )
    }
    await sleep(clock, pauseMs)
  }
}
