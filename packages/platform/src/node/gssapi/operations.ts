import type { Failure, Library, Pointer } from './library.ts'

export type Operations = ReturnType<typeof defineOperations>

/** The name of a keytab or a ticket cache; null for the system's default. */
type Store = string | null

/**
 * Defines the operations that a GSSAPI thread runs. No pointer leaves the thread: callers refer to ticket
 * caches by name, and to security contexts by number. `begin` is called before each operation and `end` after
 * it. `end` frees the memory that the operation has allocated.
 */
export function defineOperations(library: Library) {
  /** A security context that is not finished after this time belongs to a connection that has closed. */
  const abandonedMs = 120_000
  /** Mutual authentication, sequence checks and integrity, as RFC 4752 requires. */
  const contextFlags = 2 | 8 | 32
  /** Larger than `krb5_creds` and `krb5_keytab_entry` of any library. */
  const structureBytes = 1024
  const sessions = new Map<
    number,
    { context: [Pointer]; credential: [Pointer]; target: [Pointer]; sinceMs: number }
  >()
  let nextId = 0
  let krb5: Pointer = null
  let cleanups: (() => void)[] = []

  const output = (fill: (pointer: [Pointer]) => void, free: (context: Pointer, pointer: Pointer) => void) => {
    const pointer: [Pointer] = [null]
    fill(pointer)
    cleanups.push(() => free(krb5, pointer[0]))
    return pointer[0]
  }
  const bufferOf = (value: Uint8Array) => ({ length: value.length, value })
  const principalOf = (name: string) => output(to => library.parseName(krb5, name, to), library.freePrincipal)
  const keytabOf = (name: Store) =>
    output(
      to => (name === null ? library.defaultKeytab(krb5, to) : library.resolveKeytab(krb5, name, to)),
      library.closeKeytab,
    )
  const cacheOf = (name: Store, free = library.closeCache) =>
    output(
      to => (name === null ? library.defaultCache(krb5, to) : library.resolveCache(krb5, name, to)),
      free,
    )
  const takeName = (name: [Pointer]): string => {
    const text = {}
    library.displayName(name[0], text, null)
    library.releaseName(name)
    return library.takeText(text)
  }
  const release = (id: number): void => {
    const session = sessions.get(id)
    if (session === undefined) return
    sessions.delete(id)
    if (session.context[0] !== null) library.deleteSecurityContext(session.context, null)
    if (session.credential[0] !== null) library.releaseCredential(session.credential)
    if (session.target[0] !== null) library.releaseName(session.target)
  }
  const open = (): number => {
    sessions.set(nextId, { context: [null], credential: [null], target: [null], sinceMs: performance.now() })
    return nextId++
  }
  /** Works with a security context, and releases it if that fails or was the `last` step. */
  const using = <T>(
    id: number,
    last: boolean,
    work: (session: NonNullable<ReturnType<typeof sessions.get>>) => T,
  ) => {
    const session = sessions.get(id)
    if (session === undefined)
      throw { message: 'the exchange took too long', code: 0, major: 0 } satisfies Failure
    try {
      return work(session)
    } catch (error) {
      release(id)
      throw error
    } finally {
      if (last) release(id)
    }
  }
  const initiateWith = (id: number, input: Uint8Array | null) =>
    using(id, false, ({ credential, context, target }) => {
      const token = {}
      const given = input === null ? null : bufferOf(input)
      const unused = [null, null]
      const settings = [null, contextFlags, 0, null]
      library.initSecurityContext(
        credential[0],
        context,
        target[0],
        ...settings,
        given,
        null,
        token,
        ...unused,
      )
      return library.takeBytes(token)
    })
  const defaultRealm = (): string | null => {
    try {
      return library.textAt(
        output(
          to => library.defaultRealm(krb5, to),
          (_, text) => library.free(text),
        ),
      )
    } catch {
      // krb5.conf need not name one.
      return null
    }
  }
  const importKeytab = (keytab: Store, principal: string | null, credential: [Pointer]) =>
    library.importCredential(
      null,
      principal === null ? null : principalOf(principal),
      keytabOf(keytab),
      credential,
    )

  return {
    begin(krb5Conf: string | null): void {
      // GSSAPI has no parameter for the file, and `process.env` of a thread is only a copy.
      if (krb5Conf !== null && library.getenv('KRB5_CONFIG') !== krb5Conf)
        library.setenv('KRB5_CONFIG', krb5Conf, 1)
      for (const [id, { sinceMs }] of sessions) {
        if (performance.now() - sinceMs < abandonedMs) break
        release(id)
      }
      const context: [Pointer] = [null]
      const code: number = library.initContext(context)
      if (code !== 0)
        throw { message: `krb5.conf is invalid, error ${code}`, code, major: 0 } satisfies Failure
      krb5 = context[0]
      cleanups.push(() => library.freeContext(krb5))
    },

    end(): void {
      for (const cleanup of cleanups.reverse()) cleanup()
      cleanups = []
    },

    /** Gets a ticket-granting ticket from the KDC, as `kinit -k` does. */
    login(principal: string, keytab: Store, cache: string): void {
      const client = principalOf(principal)
      const ticket = Buffer.alloc(structureBytes)
      library.getTicket(krb5, ticket, client, keytabOf(keytab), 0, null, null)
      cleanups.push(() => library.freeTicket(krb5, ticket))
      const opened = cacheOf(cache)
      library.initializeCache(krb5, opened, client)
      library.storeTicket(krb5, opened, ticket)
    },

    inspectCache(cache: Store): { principal: string; lifetimeMs: number } {
      return using(open(), true, ({ credential }) => {
        const name: [Pointer] = [null]
        const seconds = [0]
        library.importCredential(cacheOf(cache), null, null, credential)
        library.inquireCredential(credential[0], name, seconds, null, null)
        return { principal: takeName(name), lifetimeMs: seconds[0]! * 1000 }
      })
    },

    destroyCache(cache: string): void {
      cacheOf(cache, library.destroyCache)
    },

    /** The realm that `[domain_realm]` gives a host, or else the default realm. */
    realmOf(host: string): string | null {
      const realms = output(to => library.hostRealms(krb5, host, to), library.freeHostRealms)
      const first = library.pointerAt(realms)
      return (first !== null && library.textAt(first)) || defaultRealm()
    },

    /** Returns the first token for a service. Asks the KDC unless the cache has a ticket for that service. */
    initiate(cache: Store, service: string): { id: number; token: Uint8Array } {
      const id = open()
      using(id, false, ({ credential, target }) => {
        library.importCredential(cacheOf(cache), null, null, credential)
        library.importName(bufferOf(Buffer.from(service)), null, target)
      })
      return { id, token: initiateWith(id, null) }
    },

    /** Verifies the token with which the service proves its identity. */
    verify(id: number, token: Uint8Array): Uint8Array {
      return initiateWith(id, token)
    },

    /** Fails unless the keytab has a key for the principal. */
    inspectKeytab(keytab: Store, principal: string | null): void {
      using(open(), true, ({ credential }) => importKeytab(keytab, principal, credential))
      // Heimdal has not read the keytab yet.
      if (principal === null) return
      const entry = Buffer.alloc(structureBytes)
      library.getKey(krb5, keytabOf(keytab), principalOf(principal), 0, 0, entry)
      library.freeKey(krb5, entry)
    },

    /** Verifies a client's first token. Reads the keytab each time, and never asks the KDC. */
    accept(keytab: Store, principal: string | null, input: Uint8Array) {
      const id = open()
      return using(id, false, ({ context, credential }) => {
        const client: [Pointer] = [null]
        const token = {}
        const unused = [null, null, null]
        importKeytab(keytab, principal, credential)
        let isIncomplete: boolean
        let reply: Uint8Array
        try {
          const given = bufferOf(input)
          isIncomplete = library.acceptSecurityContext(
            context,
            credential[0],
            given,
            null,
            client,
            null,
            token,
            ...unused,
          )
        } finally {
          reply = library.takeBytes(token)
        }
        if (isIncomplete)
          throw { message: 'not a plain Kerberos token', code: 0, major: 9 << 16 } satisfies Failure
        return { id, token: reply, client: takeName(client), defaultRealm: defaultRealm() }
      })
    },

    wrap(id: number, message: Uint8Array, last: boolean): Uint8Array {
      return using(id, last, ({ context }) => {
        const token = {}
        library.wrap(context[0], 0, 0, bufferOf(message), null, token)
        return library.takeBytes(token)
      })
    },

    unwrap(id: number, token: Uint8Array, last: boolean): Uint8Array {
      return using(id, last, ({ context }) => {
        const message = {}
        library.unwrap(context[0], bufferOf(token), message, null, null)
        return library.takeBytes(message)
      })
    },

    release,
  }
}
