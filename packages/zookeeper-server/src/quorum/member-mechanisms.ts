import type { Log, Random } from '@vivarium/platform'
import {
  GssapiClient,
  type KerberosPeer,
  KerberosService,
  kerberosHostName,
  parsePrincipal,
} from '@vivarium/platform/internal'
import { DigestClient, DigestServer, digestServices } from '@vivarium/zookeeper-protocol'
import type { AccessValues } from '../access/keys.ts'
import type { MemberLoginSettings } from '../access/member-login-settings.ts'
import { gssapiServer, type SaslServer, type SaslStep } from '../access/sasl.ts'

/** The connecting side of an exchange. Its methods throw or reject if the exchange fails. */
export interface SaslClient {
  start(): Buffer | Promise<Buffer>
  /** Returns the answer to a token; null if the exchange is complete. */
  take(token: Buffer | null): Buffer | Promise<Buffer> | null
  /** Returns the error for a refusal by the other member. */
  refused(hasTakenPart: boolean): Error
}

const defaultPrincipal = 'zkquorum/localhost'

/** The SASL mechanism between the members of an ensemble: DIGEST-MD5, or GSSAPI. */
export class MemberMechanisms {
  readonly #settings: MemberLoginSettings
  readonly #values: AccessValues
  readonly #random: Random
  readonly #log: Log
  readonly #memberHosts: () => readonly string[]
  readonly #service: KerberosService | null

  /** `memberHosts` returns the hosts of the current server lines. */
  constructor(
    settings: MemberLoginSettings,
    values: AccessValues,
    { random, log }: { random: Random; log: Log },
    memberHosts: () => readonly string[],
  ) {
    this.#settings = settings
    this.#values = values
    this.#random = random
    this.#log = log.named('Login')
    this.#memberHosts = memberHosts
    this.#service = settings.acceptor === undefined ? null : new KerberosService(settings.acceptor)
  }

  /** Whether a server that does not authenticate is refused. */
  get isRequired(): boolean {
    return this.#settings.isRequired
  }

  /** Begins an exchange with the member at `host`; null if this server does not authenticate. */
  newClient(host: string): SaslClient | null {
    const { own, initiator } = this.#settings
    if (initiator !== undefined) return this.#gssapiClient(initiator, host)
    if (own === null) return null
    const client = new DigestClient(digestServices.quorum, own, this.#nonce())
    return {
      start: () => Buffer.alloc(0),
      take: token => client.take(token),
      refused: hasTakenPart =>
        new Error(
          `cannot authenticate as ${own.username}: ${hasTakenPart ? 'unknown user or wrong password' : noSasl}`,
        ),
    }
  }

  #gssapiClient(options: NonNullable<MemberLoginSettings['initiator']>, host: string): SaslClient {
    const pattern = this.#values['quorum.auth.kerberos.servicePrincipal'] ?? defaultPrincipal
    let client: GssapiClient | null = null
    return {
      start: async () => {
        const name = await this.#principalHost(host)
        const target = {
          host,
          serviceName: pattern.replace('/_HOST', () => `/${name}`),
          canonicalizeHostName: false,
        }
        client = new GssapiClient(options, target, message => this.#log.warn(message))
        return client.start()
      },
      take: token => (client!.isComplete ? null : client!.step(token)),
      refused: hasTakenPart => {
        client?.refused()
        const reason = hasTakenPart ? 'it refuses the Kerberos ticket; its log names the cause' : noSasl
        return new Error(`cannot authenticate with ${client?.parties.service || host}: ${reason}`)
      },
    }
  }

  /** Begins an exchange with a server that has connected. */
  newServer(): SaslServer {
    if (this.#service !== null) return gssapiServer(this.#service, peer => this.#authorize(peer))
    return new DigestServer(
      digestServices.quorum,
      this.#nonce(),
      user => this.#settings.users.get(user) ?? null,
    )
  }

  /**
   * Accepts a Kerberos peer only if its principal names the host of an ensemble member. A valid ticket is not
   * enough, because any user of the realm can get a ticket. Source: SaslQuorumServerCallbackHandler.
   */
  async #authorize({ principal }: KerberosPeer): Promise<SaslStep> {
    const hosts = await Promise.all(this.#memberHosts().map(host => this.#principalHost(host)))
    if (hosts.includes(parsePrincipal(principal)?.instance?.toLowerCase() ?? ''))
      return { reply: null, user: principal }
    const names = [...new Set(hosts)].join(', ')
    return {
      refused: `${principal} is not authorized to connect. Fix: use a principal of one of the hosts ${names}`,
    }
  }

  async #principalHost(host: string): Promise<string> {
    return this.#values['kerberos.canonicalizeHostNames'] ? kerberosHostName(host, true) : host.toLowerCase()
  }

  #nonce(): string {
    return this.#random.bytes(24).toString('base64')
  }
}

const noSasl = 'the server does not take part in SASL authentication'
