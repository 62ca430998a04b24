import { parseSettings, readSettings } from '@vivarium/monitor/settings'
import type { Disk, Log } from '@vivarium/platform'
import { reportIfBug } from '@vivarium/platform/internal/base'
import { isPasswordHash } from '@vivarium/platform/passwords'
import { z } from 'zod'
import { roles } from '../../api/users.ts'
import { parseNetwork } from './networks.ts'
import type { User } from './user.ts'

const patterns = z.array(z.string().min(1).max(250)).min(1).max(100)
const headerName = z.string().regex(/^[\w-]+$/, 'is not the name of a header')
const user = z.strictObject({
  role: z.enum(roles),
  /** Missing for users who come through a proxy. */
  password: z
    .string()
    .refine(isPasswordHash, 'is not the hash of a password; `vivarium users add` makes one')
    .optional(),
  topics: patterns.optional(),
  groups: patterns.optional(),
  seesMasked: z.boolean().default(false),
})

const schema = z.strictObject({
  people: z.record(z.string().min(1).max(200), user),
  /** Fields of records that only users with `seesMasked` see. */
  masks: z
    .array(
      z.strictObject({
        topics: patterns,
        fields: z.array(z.string().min(1)).max(100).default([]),
        keys: z.boolean().default(false),
      }),
    )
    .default([]),
  /** A server in front of the dashboard that logs users in, and sends their name in a header. */
  proxy: z
    .strictObject({
      header: headerName,
      /**
       * The IP addresses or networks of the trusted proxies. The user header is accepted only from these
       * addresses, because anyone else could forge it.
       */
      addresses: z.array(z.string().min(1)).min(1),
      /** The role of users who are not listed in this file. If it is not set, such users have no access. */
      others: z.enum(roles).optional(),
      /** The header in which the proxy lists the user's groups, separated by commas. */
      groupsHeader: headerName.optional(),
      /** The role of each group's members, unless they are listed in this file. */
      groupRoles: z.record(z.string().regex(/^[^,]+$/), z.enum(roles)).optional(),
    })
    .refine(proxy => (proxy.groupsHeader === undefined) === (proxy.groupRoles === undefined), {
      error: 'needs both groupsHeader and groupRoles, or neither',
    })
    .optional(),
})

export type UsersSettings = z.output<typeof schema>

/** The name of the alert that the dashboard raises while it rejects its users file. */
export const rejectedUsersAlert = 'UsersFileRejected'

/** A change to the file takes effect within this time. */
const freshForMs = 1_000
const page = 'docs/guides/dashboard-logins.md'

/** The users who may use the dashboard, from a file that may change while the dashboard runs. */
export class UsersFile {
  readonly #path: string
  readonly #disk: Disk
  readonly #log: Log
  #settings: UsersSettings
  #modifiedMs: number
  #checkedMs: number = performance.now()
  #problem: string | null = null

  private constructor(
    path: string,
    world: { disk: Disk; log: Log },
    read: { settings: UsersSettings; modifiedMs: number },
  ) {
    this.#path = path
    this.#disk = world.disk
    this.#log = world.log
    this.#settings = read.settings
    this.#modifiedMs = read.modifiedMs
  }

  /** Rejects with a ConfigError if the file is missing or invalid. */
  static async open(path: string, world: { disk: Disk; log: Log }): Promise<UsersFile> {
    const modifiedMs = (await world.disk.stat(path))?.modifiedMs ?? 0
    const settings = await readUsers(world.disk, path, world.log)
    return new UsersFile(path, world, { settings, modifiedMs })
  }

  /** Why the file was rejected when it was last read; null if it is in effect. */
  get problem(): string | null {
    return this.#problem
  }

  /**
   * Returns the current settings. If the file has become invalid, logs the error and keeps the last valid
   * settings.
   */
  async current(): Promise<UsersSettings> {
    const nowMs = performance.now()
    if (nowMs - this.#checkedMs < freshForMs) return this.#settings
    this.#checkedMs = nowMs
    const modifiedMs = (await this.#disk.stat(this.#path))?.modifiedMs ?? 0
    // A rejected file is read again even if it is unchanged, because its permissions may have been the problem.
    if (modifiedMs === this.#modifiedMs && this.#problem === null) return this.#settings
    this.#modifiedMs = modifiedMs
    try {
      this.#settings = await readUsers(this.#disk, this.#path, this.#log)
      this.#problem = null
      this.#log.info(`Read ${this.#path} again: ${Object.keys(this.#settings.people).length} users`)
    } catch (error) {
      reportIfBug(error)
      const { message } = error as Error
      if (message !== this.#problem)
        this.#log.error(`${message}. Until it is fixed, the previous users stay in effect.`)
      this.#problem = message
    }
    return this.#settings
  }
}

/** Rejects with a ConfigError if the file is missing or invalid. */
export async function readUsers(disk: Disk, path: string, log: Log): Promise<UsersSettings> {
  const settings = await readSettings(disk, path, schema, page)
  for (const text of settings.proxy?.addresses ?? [])
    if (parseNetwork(text) === null)
      log.warn(
        `${path}: "${text}" in proxy.addresses is ignored. Use an IP address, or a network such as 10.0.0.0/8`,
      )
  return settings
}

/** Throws the ConfigError with which the dashboard would reject this text as its users file. */
export function checkUsersFile(text: string, path: string): void {
  parseSettings(schema, text, path, page)
}

/** Finds somebody by name; null if the file does not name them. */
export function userIn({ people }: UsersSettings, name: string): (User & { password: string }) | null {
  const found = Object.hasOwn(people, name) ? people[name] : undefined
  return found === undefined ? null : { ...found, name, password: found.password ?? '' }
}
