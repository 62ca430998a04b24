import type { Clock } from '@vivarium/platform'
import { type Id, permission } from '@vivarium/zookeeper-protocol'
import { isAllowed } from '../access/acl.ts'
import { identitiesIn } from '../access/authentication.ts'
import type { ZooKeeperServer } from '../server.ts'
import type { ServerSettings } from '../settings.ts'
import { type Json, jsonText } from './json.ts'

/**
 * An HTTP request. Clients and proxies can put any address into headers, so only the connection's address is
 * trusted (CVE-2024-51504).
 */
export interface CommandRequest {
  readonly query: URLSearchParams
  readonly authorization: string | null
  readonly remoteHost: string
}

export interface CommandAnswer {
  readonly status: number
  readonly type: string
  readonly headers: Readonly<Record<string, string>>
  readonly text: string
  /** Sent instead of `text`. */
  readonly bytes?: AsyncIterable<Buffer>
}

type OwnedServer = Pick<ZooKeeperServer, 'database' | 'role' | 'stats'>

const allPermissions = Object.values(permission).filter(bit => bit !== permission.ALL)

/**
 * Guards a command that returns or replaces all data. The caller needs all permissions on `/`, and the
 * command is rate-limited.
 */
export class CommandGuard {
  readonly #command: 'snapshot' | 'restore'
  readonly #server: OwnedServer
  readonly #settings: ServerSettings
  readonly #clock: Clock
  #usedMs = Number.NEGATIVE_INFINITY

  constructor(command: 'snapshot' | 'restore', server: OwnedServer, settings: ServerSettings, clock: Clock) {
    this.#command = command
    this.#server = server
    this.#settings = settings
    this.#clock = clock
  }

  /** Whether `path` is that of the command, by its full or short name. */
  isAt(path: string): boolean {
    const { 'admin.commandURL': url } = this.#settings.values
    return path === `${url}/${this.#command}` || path === `${url}/${this.#command.slice(0, 4)}`
  }

  /** Returns the error response for the request; null if it may be served. */
  refusalOf({ authorization, remoteHost }: CommandRequest): CommandAnswer | null {
    if (this.#server.role === null)
      return this.refuse(503, 'This ZooKeeper instance is not currently serving requests')
    const { values } = this.#settings
    const identities = identitiesOf(authorization, remoteHost, this.#settings)
    if (identities === null)
      return this.refuse(
        401,
        'Authorization is missing or wrong: send the header Authorization: digest user:password',
      )
    if (!this.#ownsEverything(identities))
      return this.refuse(403, 'All permissions on the znode / are required')
    const enabled = `admin.${this.#command}.enabled` as const
    if (!values[enabled])
      return this.refuse(503, `${enabled} is false. Fix: give / an ACL, and then set it to true`)
    const waitMs = this.#usedMs + values['admin.rateLimiterIntervalInMS'] - this.#clock.monotonicMs()
    if (waitMs <= 0) return null
    this.#server.stats.rateLimited[this.#command]++
    return this.refuse(429, `The next ${this.#command} is possible in ${Math.ceil(waitMs / 1000)} s`)
  }

  /** Starts the rate-limit interval. */
  used(): void {
    this.#usedMs = this.#clock.monotonicMs()
  }

  done(fields: { last_zxid?: bigint } = {}): CommandAnswer {
    return answer(200, { ...fields, command: this.#command, error: null })
  }

  refuse(status: number, error: string): CommandAnswer {
    return answer(status, { command: this.#command, error })
  }

  /** Having only one of the five permissions must not be enough (CVE-2025-58457). */
  #ownsEverything(identities: readonly Id[]): boolean {
    const { acl } = this.#server.database.tree.nodes.get('/')!
    return allPermissions.every(bit => isAllowed(acl, bit, identities, null))
  }
}

function answer(status: number, fields: Json): CommandAnswer {
  return { status, type: 'application/json', headers: {}, text: jsonText(fields) }
}

/** `Authorization: digest user:password`, or `Authorization: ip`. */
function identitiesOf(
  authorization: string | null,
  remoteHost: string,
  { values }: ServerSettings,
): readonly Id[] | null {
  const [, scheme, auth = ''] = /^(\S+)(?:\s+(.*))?$/.exec(authorization ?? '') ?? []
  if (scheme === undefined) return null
  const proved = identitiesIn({ scheme, auth: Buffer.from(auth) }, values)
  return proved && [{ scheme: 'ip', id: remoteHost }, ...proved]
}
