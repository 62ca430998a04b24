import { type Acl, Admin, type Cluster, type QuotaEntity, ServerError } from '@vivarium/kafka-client'
import { errorCode } from '@vivarium/kafka-protocol'
import type { AccessView, QuotaChange } from '../api/access.ts'
import { quotaNameProblem } from '../api/quota-names.ts'
import { RequestError } from './http.ts'

const settings = ['super.users', 'allow.everyone.if.no.acl.found']

/** Shows and changes who may do what: users, ACLs and quotas. */
export class Access {
  readonly #cluster: Cluster
  readonly #admin: Admin
  readonly #superUsers: readonly string[] | null

  /**
   * `superUsers` is the brokers' `super.users`. It must be passed in, because neither Apache's brokers nor
   * Vivarium's reveal the settings of plugins.
   */
  constructor(cluster: Cluster, superUsers: readonly string[] | null = null) {
    this.#cluster = cluster
    this.#admin = new Admin(cluster)
    this.#superUsers = superUsers
  }

  async describe(): Promise<AccessView> {
    const [acls, users, quotas, configs] = await Promise.all([
      this.#acls(),
      this.#admin.describeUserScramCredentials(),
      this.#admin.describeClientQuotas(),
      this.#settings(),
    ])
    const superUsers = this.#superUsers ?? configs.get('super.users')?.split(';') ?? null
    const allowsUnlisted = configs.get('allow.everyone.if.no.acl.found') ?? null
    return {
      isEnforced: acls !== null,
      superUsers:
        superUsers?.map(principal => principal.trim()).filter(principal => principal !== '') ?? null,
      allowsUnlisted: allowsUnlisted === null ? null : allowsUnlisted === 'true',
      users,
      acls: acls ?? [],
      quotas: quotas.map(({ entity, limits }) => ({ owner: Object.entries(entity), limits })),
    }
  }

  allow(acls: readonly Acl[]): Promise<void> {
    return this.#admin.createAcls(acls)
  }

  async remove(acls: readonly Acl[]): Promise<void> {
    for (const acl of acls) await this.#admin.deleteAcls(acl)
  }

  /** Replaces the password of every mechanism that the user has, so that the old one stops working. */
  async setPassword(name: string, password: string): Promise<void> {
    const user = (await this.#admin.describeUserScramCredentials()).find(known => known.name === name)
    if (user === undefined) demandTrimmed(name)
    for (const mechanism of new Set([...(user?.mechanisms ?? []), 'SCRAM-SHA-512' as const]))
      await this.#admin.alterUserScramCredentials(name, password, { mechanism })
  }

  async deleteUser(name: string): Promise<void> {
    const user = (await this.#admin.describeUserScramCredentials()).find(
      credentials => credentials.name === name,
    )
    if (user === undefined) throw new RequestError(404, `there is no user ${name}`)
    for (const mechanism of user.mechanisms)
      await this.#admin.alterUserScramCredentials(name, null, { mechanism })
  }

  async limit({ entity, limits }: QuotaChange): Promise<void> {
    const given = Object.entries(limits).filter(
      (limit): limit is [string, number | null] => limit[1] !== undefined,
    )
    if (given.some(([, value]) => value !== null))
      for (const name of Object.values(entity)) demandQuotaName(name ?? '')
    const named = Object.fromEntries(Object.entries(entity).filter(([, name]) => name !== undefined))
    await this.#admin.alterClientQuotas(named as QuotaEntity, Object.fromEntries(given))
  }

  /** null: the brokers have no ACLs. */
  async #acls(): Promise<Acl[] | null> {
    try {
      return await this.#admin.describeAcls()
    } catch (error) {
      if (error instanceof ServerError && error.code === errorCode.SECURITY_DISABLED) return null
      throw error
    }
  }

  async #settings(): Promise<Map<string, string | null>> {
    const [broker] = this.#cluster.brokers.keys()
    if (broker === undefined) await this.#cluster.refresh([])
    const name = String(broker ?? [...this.#cluster.brokers.keys()][0])
    const configs = await this.#admin.describeConfigs({ type: 'broker', name }, settings)
    return new Map(configs.map(({ name: key, value }) => [key, value]))
  }
}

function demandQuotaName(name: string): void {
  demandTrimmed(name)
  const problem = quotaNameProblem(name)
  if (problem !== null) throw new RequestError(400, `${problem} Its name is null.`)
}

function demandTrimmed(name: string): void {
  if (name !== name.trim()) throw new RequestError(400, `the name "${name}" has stray white space. Remove it`)
}
