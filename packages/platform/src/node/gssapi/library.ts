// The functions in this file and in operations.ts are sent to a worker thread as source text, so they must
// not refer to anything outside their own bodies.
type Koffi = typeof import('koffi')

/** A failed call. `code` is a Kerberos error code, and `major` a status of GSSAPI; either may be 0. */
export interface Failure {
  readonly message: string
  readonly code: number
  readonly major: number
}

export type Pointer = bigint | null

export type Library = ReturnType<typeof bindLibrary>

/**
 * Loads the first usable entry of `candidates`. Each entry names a GSSAPI library and the matching Kerberos
 * library. The bindings use only functions that both MIT Kerberos and Heimdal have, and never access the
 * fields of C structures, because the two implementations lay them out differently. If a call fails, the
 * bound function throws a Failure.
 */
export function bindLibrary(koffi: Koffi, candidates: readonly (readonly [gssapi: string, krb5: string])[]) {
  const problems: string[] = []
  const program = koffi.load(null)
  const resolveNow = 2
  const load = () => {
    for (const names of candidates) {
      try {
        const libraries = names.map(name => koffi.load(name))
        // Open the libraries a second time, so that they stay loaded. Otherwise koffi would unload them
        // before the thread exits, and Heimdal's thread destructors would then crash the process.
        for (const name of names) program.func('void *dlopen(str name, int flags)')(name, resolveNow)
        return libraries
      } catch (error) {
        problems.push((error as Error).message)
      }
    }
    throw new Error(problems[0] ?? `${process.platform} is not supported`)
  }
  const [gssapi, kerberos] = load()
  koffi.struct('gss_buffer', { length: 'size_t', value: 'void *' })
  const declare = (library: typeof gssapi, prototype: string) => library!.func(prototype)
  const releaseBuffer = declare(gssapi, 'uint32 gss_release_buffer(_Out_ int32 *minor, gss_buffer *buffer)')
  const displayStatus = declare(
    gssapi,
    'uint32 gss_display_status(_Out_ int32 *minor, int32 status, int type, void *mechanism, _Inout_ uint32 *more, _Out_ gss_buffer *text)',
  )
  const errorMessage = declare(kerberos, 'void *krb5_get_error_message(void *context, int32 code)')
  const freeMessage = declare(kerberos, 'void krb5_free_error_message(void *context, void *text)')

  const textAt = (pointer: Pointer): string => koffi.decode(pointer, 'char', -1)
  /** Copies a buffer that the library has filled, and frees it. */
  const takeBytes = (buffer: { length?: number; value?: Pointer }): Uint8Array => {
    const length = Number(buffer.length ?? 0)
    const bytes =
      length === 0 ? new Uint8Array() : Uint8Array.from(koffi.decode(buffer.value, 'uint8', length))
    releaseBuffer([0], buffer)
    return bytes
  }
  const takeText = (buffer: object) => Buffer.from(takeBytes(buffer)).toString()

  /**
   * Declares a GSSAPI function. `parameters` omits the first parameter, the minor status. The declared
   * function returns true if the exchange needs another token.
   */
  const gss = (name: string, parameters: string) => {
    const call = declare(gssapi, `uint32 gss_${name}(_Out_ int32 *minor, ${parameters})`)
    return (...values: unknown[]): boolean => {
      const minor = [0]
      const major: number = call(minor, ...values)
      if (major <= 1) return major === 1
      const code = minor[0]!
      const text = {}
      displayStatus([0], code === 0 ? major : code, code === 0 ? 1 : 2, null, [0], text)
      throw { message: takeText(text).trim(), code, major } satisfies Failure
    }
  }
  /** Declares a function of Kerberos that returns an error code. */
  const krb5 = (name: string, parameters: string) => {
    const call = declare(kerberos, `int32 krb5_${name}(void *context, ${parameters})`)
    return (context: Pointer, ...values: unknown[]): void => {
      const code: number = call(context, ...values)
      if (code === 0) return
      const text: Pointer = errorMessage(context, code)
      const message = textAt(text)
      freeMessage(context, text)
      throw { message, code, major: 0 } satisfies Failure
    }
  }
  /** Declares a function of Kerberos that frees something. */
  const free = (name: string) => declare(kerberos, `void krb5_${name}(void *context, void *what)`)

  return {
    textAt,
    takeBytes,
    takeText,
    pointerAt: (pointer: Pointer): Pointer => koffi.decode(pointer, 'void *'),
    getenv: program.func('str getenv(str name)'),
    setenv: program.func('int setenv(str name, str value, int overwrite)'),
    free: program.func('void free(void *pointer)'),

    initContext: declare(kerberos, 'int32 krb5_init_context(_Out_ void **context)'),
    freeContext: declare(kerberos, 'void krb5_free_context(void *context)'),
    defaultRealm: krb5('get_default_realm', '_Out_ void **realm'),
    hostRealms: krb5('get_host_realm', 'str host, _Out_ void **realms'),
    freeHostRealms: free('free_host_realm'),
    parseName: krb5('parse_name', 'str name, _Out_ void **principal'),
    freePrincipal: free('free_principal'),
    resolveKeytab: krb5('kt_resolve', 'str name, _Out_ void **keytab'),
    defaultKeytab: krb5('kt_default', '_Out_ void **keytab'),
    getKey: krb5('kt_get_entry', 'void *keytab, void *principal, uint32 version, int32 type, void *entry'),
    freeKey: free('kt_free_entry'),
    closeKeytab: free('kt_close'),
    resolveCache: krb5('cc_resolve', 'str name, _Out_ void **cache'),
    defaultCache: krb5('cc_default', '_Out_ void **cache'),
    initializeCache: krb5('cc_initialize', 'void *cache, void *principal'),
    storeTicket: krb5('cc_store_cred', 'void *cache, void *ticket'),
    closeCache: free('cc_close'),
    destroyCache: free('cc_destroy'),
    getTicket: krb5(
      'get_init_creds_keytab',
      'void *ticket, void *principal, void *keytab, long start, str service, void *options',
    ),
    freeTicket: free('free_cred_contents'),

    importCredential: gss(
      'krb5_import_cred',
      'void *cache, void *principal, void *keytab, _Out_ void **credential',
    ),
    inquireCredential: gss(
      'inquire_cred',
      'void *credential, _Out_ void **name, _Out_ uint32 *lifetime, void *usage, void *mechanisms',
    ),
    releaseCredential: gss('release_cred', '_Inout_ void **credential'),
    importName: gss('import_name', 'gss_buffer *text, void *type, _Out_ void **name'),
    displayName: gss('display_name', 'void *name, _Out_ gss_buffer *text, void *type'),
    releaseName: gss('release_name', '_Inout_ void **name'),
    initSecurityContext: gss(
      'init_sec_context',
      'void *credential, _Inout_ void **context, void *target, void *mechanism, uint32 flags, uint32 lifetime, void *bindings, gss_buffer *input, void *actualMechanism, _Out_ gss_buffer *output, void *actualFlags, void *actualLifetime',
    ),
    acceptSecurityContext: gss(
      'accept_sec_context',
      '_Inout_ void **context, void *credential, gss_buffer *input, void *bindings, _Out_ void **client, void *mechanism, _Out_ gss_buffer *output, void *flags, void *lifetime, void *delegated',
    ),
    deleteSecurityContext: gss('delete_sec_context', '_Inout_ void **context, void *output'),
    wrap: gss(
      'wrap',
      'void *context, int encrypts, uint32 quality, gss_buffer *input, void *isEncrypted, _Out_ gss_buffer *output',
    ),
    unwrap: gss(
      'unwrap',
      'void *context, gss_buffer *input, _Out_ gss_buffer *output, void *isEncrypted, void *quality',
    ),
  }
}
