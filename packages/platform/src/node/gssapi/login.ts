import { causes, KerberosError } from '../../kerberos/errors.ts'
import type { KerberosOptions } from '../../kerberos/options.ts'
import { defaultReloginMs, renewalBackoffMs, renewalDelayMs } from '../../kerberos/renewal.ts'
import { nodeCrypto } from '../../node-crypto.ts'
import { withOwnHost } from './host-names.ts'
import { callGssapi, type Purpose, useKrb5Conf } from './threads.ts'

/** A ticket-granting ticket. */
export interface Ticket {
  /** The ticket cache that holds it; null for the system's default. */
  readonly cache: string | null
  /** Whether the cache is in the memory of this process, and was filled from a keytab. */
  readonly isOwn: boolean
  readonly principal: string
  readonly sinceMs: number
  /** By the wall clock, which also runs while a laptop sleeps. */
  readonly expiresMs: number
}

/** A ticket with less time left might expire on its way. */
const marginMs = 2_000
/** More services than any cluster has servers. */
const maxServices = 1_000
const maxTimerMs = 2 ** 31 - 1

const logins = new WeakMap<KerberosOptions, KerberosLogin>()
const abandonedCaches = new FinalizationRegistry(destroyCache)

/** Keeps a valid ticket for one set of options, until they are garbage collected. */
export class KerberosLogin {
  readonly #options: KerberosOptions
  /** The service principals for which tickets were needed. */
  readonly #services = new Set<string>()
  #warn: (message: string) => void = () => {}
  #ticket: Ticket | null = null
  #acquiring: Promise<Ticket> | null = null
  #timer: NodeJS.Timeout | undefined

  private constructor(options: KerberosOptions) {
    this.#options = options
  }

  /** `warn` is told about renewals that fail. */
  static of(options: KerberosOptions, warn: (message: string) => void): KerberosLogin {
    const login = logins.get(options) ?? new KerberosLogin(options)
    logins.set(options, login)
    login.#warn = warn
    return login
  }

  /**
   * Returns a valid ticket. If the ticket comes from a user's ticket cache, each call rereads that cache,
   * because `kinit` and `kdestroy` can change the cache.
   */
  async ticket(): Promise<Ticket> {
    const ticket = this.#ticket
    return ticket?.isOwn && Date.now() < ticket.expiresMs - marginMs ? ticket : this.#acquire('initiate')
  }

  /** Call it when the KDC has issued a ticket for a service. */
  remember(service: string): void {
    if (this.#services.size < maxServices) this.#services.add(service)
  }

  /**
   * Call this method when a server has rejected a ticket. The server's key may have changed, so the next
   * attempt gets new tickets.
   */
  refused(): void {
    const ticket = this.#ticket
    const { minTimeBeforeReloginMs = defaultReloginMs } = this.#options
    if (ticket?.isOwn && Date.now() - ticket.sinceMs >= minTimeBeforeReloginMs) this.#schedule(0, 0)
  }

  #acquire(purpose: Purpose): Promise<Ticket> {
    this.#acquiring ??= this.#find(purpose)
      .then(ticket => this.#adopt(ticket))
      .finally(() => {
        this.#acquiring = null
      })
    return this.#acquiring
  }

  async #find(purpose: Purpose): Promise<Ticket> {
    const { keytab, ticketCache, principal, krb5Conf } = this.#options
    await useKrb5Conf(krb5Conf)
    const name = principal === undefined ? undefined : await withOwnHost(principal)
    const mayUseKeytab = Boolean(keytab) && name !== undefined
    if (ticketCache || !mayUseKeytab) {
      try {
        return await ticketInCache(purpose, storeName(ticketCache), name)
      } catch (error) {
        if (!mayUseKeytab) throw error
      }
    }
    const cache = `MEMORY:vivarium-${nodeCrypto().randomUUID()}`
    const attempt = `Cannot get a Kerberos ticket for ${name} with ${storeName(keytab) ?? 'the default keytab'}`
    await callGssapi(purpose, attempt, 'login', name!, storeName(keytab), cache)
    const ticket = await inspect(purpose, attempt, cache, true)
    if (purpose === 'renew') await this.#prefetch(cache)
    return ticket
  }

  /** Fetches the service tickets in advance, so that new connections need no KDC while the ticket lasts. */
  async #prefetch(cache: string): Promise<void> {
    for (const service of this.#services) {
      const attempt = `Cannot renew the Kerberos ticket for ${service}`
      try {
        const { id } = await callGssapi('renew', attempt, 'initiate', cache, service)
        await callGssapi('renew', attempt, 'release', id)
      } catch (error) {
        if ((error as KerberosError).isRetriable) {
          // The old cache has more tickets than this one.
          destroyCache(cache)
          throw error
        }
        // The service may be gone for good. If not, the next connection to it asks again.
        this.#services.delete(service)
        this.#warn((error as Error).message)
      }
    }
  }

  #adopt(ticket: Ticket): Ticket {
    const before = this.#ticket
    this.#ticket = ticket
    if (before?.isOwn) {
      abandonedCaches.unregister(before)
      // Exchanges that have got the old ticket may still need it.
      setTimeout(destroyCache, defaultReloginMs, before.cache!).unref()
    }
    if (ticket.isOwn) abandonedCaches.register(this, ticket.cache!, ticket)
    const isSame = !ticket.isOwn && Math.abs(ticket.expiresMs - (before?.expiresMs ?? 0)) < marginMs
    if (!isSame)
      this.#schedule(renewalDelayMs(this.#options, ticket.expiresMs - Date.now(), Math.random()), 0)
    return ticket
  }

  #schedule(delayMs: number, retries: number): void {
    clearTimeout(this.#timer)
    const waitMs = Math.min(delayMs, maxTimerMs)
    this.#timer = setTimeout(KerberosLogin.#wake, waitMs, new WeakRef(this), retries).unref()
  }

  static #wake(reference: WeakRef<KerberosLogin>, retries: number): void {
    const login = reference.deref()
    if (login === undefined) return
    login.#renew().catch((error: Error) => {
      const delayMs = renewalBackoffMs(login.#options, retries)
      const { isOwn, expiresMs } = login.#ticket!
      login.#warn(`${error.message}. The current ticket expires at ${new Date(expiresMs).toISOString()}`)
      // An expired ticket cannot be renewed. The next connection rereads the cache.
      if (isOwn || Date.now() + delayMs < expiresMs) login.#schedule(delayMs, retries + 1)
    })
  }

  async #renew(): Promise<void> {
    const before = this.#ticket!
    const ticket = await this.#acquire('renew')
    // Somebody else may have run kinit meanwhile.
    if (ticket.isOwn || ticket.expiresMs > before.expiresMs + marginMs) return
    await renewWithKinit(this.#options, ticket)
    await this.#acquire('renew')
  }
}

export function storeName(option: string | boolean | undefined): string | null {
  return typeof option === 'string' ? option : null
}

async function inspect(
  purpose: Purpose,
  attempt: string,
  cache: string | null,
  isOwn: boolean,
): Promise<Ticket> {
  const { principal, lifetimeMs } = await callGssapi(purpose, attempt, 'inspectCache', cache)
  if (lifetimeMs === 0) throw new KerberosError(attempt, causes.expiredTicket)
  return { cache, isOwn, principal, sinceMs: Date.now(), expiresMs: Date.now() + lifetimeMs }
}

async function ticketInCache(
  purpose: Purpose,
  cache: string | null,
  wanted: string | undefined,
): Promise<Ticket> {
  const attempt = `Cannot use the Kerberos ticket in ${cache ?? 'the default ticket cache'}`
  const ticket = await inspect(purpose, attempt, cache, false)
  if (wanted === undefined || ticket.principal === wanted || ticket.principal.startsWith(`${wanted}@`))
    return ticket
  throw new KerberosError(
    attempt,
    causes.missingTicket,
    `it has one of ${ticket.principal}, not of ${wanted}`,
  )
}

/** Renews a user's ticket as Apache's clients do, with `kinit -R`. */
function renewWithKinit(
  { kinitCommand = 'kinit', krb5Conf }: KerberosOptions,
  ticket: Ticket,
): Promise<void> {
  const { execFile } = process.getBuiltinModule('node:child_process')
  const env = { ...process.env, ...(krb5Conf !== undefined && { KRB5_CONFIG: krb5Conf }) }
  const words = ['-R', ...(ticket.cache === null ? [] : ['-c', ticket.cache])]
  const cause = {
    reason: `${kinitCommand} -R has failed`,
    fix: 'get a renewable ticket with kinit -r, or use a keytab',
  }
  return new Promise((resolve, reject) => {
    execFile(kinitCommand, words, { env, timeout: defaultReloginMs }, (error, _, stderr) => {
      if (error === null) return resolve()
      const attempt = `Cannot renew the Kerberos ticket of ${ticket.principal}`
      reject(new KerberosError(attempt, cause, stderr.trim() || error.message))
    })
  })
}

function destroyCache(cache: string): void {
  callGssapi('initiate', 'Cannot free a Kerberos ticket', 'destroyCache', cache).catch((error: Error) =>
    process.emitWarning(error.message, 'KerberosWarning'),
  )
}
