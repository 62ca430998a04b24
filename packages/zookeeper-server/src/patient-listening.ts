import { type Clock, type Log, sleep } from '@vivarium/platform'

const pauseMs = 1_000
/** The log repeats this often that a name has no address. */
const sayEvery = 30

/** Errors for a name without an address. It may get one later: a container often starts before others can find it. */
const nameless: ReadonlySet<string> = new Set(['ENOTFOUND', 'EAI_AGAIN'])

/**
 * Repeats `listen` every second while the server's own name has no address. After other errors, gives up after `tries` attempts (0:
 * never). Rejects with the last error.
 */
export async function listenPatiently<T>(
  listen: () => Promise<T>,
  { clock, log }: { clock: Clock; log: Log },
  { key, host, tries, isOver }: { key: string; host: string; tries: number; isOver: () => boolean },
): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await listen()
    } catch (error) {
      const { code = '' } = ((error as Error).cause ?? error) as NodeJS.ErrnoException
      const isNameless = nameless.has(code)
      if (isOver() || (!isNameless && attempt === tries)) throw error
      if (!isNameless) log.warn(`Cannot listen for ${key} yet, trying again: ${(error as Error).message}`)
      else if (attempt % sayEvery === 1)
        log.warn(
          `${host} has no address yet, so this server cannot listen there (${key}). Waiting until the DNS or /etc/hosts knows the name`,
        )
    }
    await sleep(clock, pauseMs)
  }
}
