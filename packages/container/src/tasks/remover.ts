import { isDeepStrictEqual } from 'node:util'
import { quoted } from '@vivarium/cli/internal'
import { type Acl, type Admin, ServerError } from '@vivarium/kafka-client'
import { errorCode } from '@vivarium/kafka-protocol'
import { type Item, titleOf } from './declaration.ts'
import type { TaskContext } from './task.ts'
import { reasonToKeepAcl, reasonToKeepSetting } from './unsafe-removals.ts'

/** `changed` means that somebody has set another value, which does not belong to the chart. */
type Outcome = 'removed' | 'absent' | 'changed' | { readonly keptBecause: string; readonly command: string[] }

const brokersUser = 'admin'

/** Removes the items that a release has declared before, and no longer declares. */
export class Remover {
  readonly #context: TaskContext
  readonly #admin: Admin
  /** The ACLs are read once, because a broker may still list an ACL that was just deleted. */
  #acls: Acl[] | undefined
  #allowsEveryone: boolean | undefined

  constructor(context: TaskContext, admin: Admin) {
    this.#context = context
    this.#admin = admin
  }

  /** Returns false if the item has to stay, and still belongs to the chart. */
  async remove(item: Item): Promise<boolean> {
    const { report } = this.#context
    if (item.kind === 'user' && item.name === brokersUser) {
      report(`Kept ${titleOf(item)}, because the brokers log in with that name.`)
      return true
    }
    const outcome = await this.#attempt(item)
    if (outcome === 'removed') report(`Removed ${titleOf(item)}.`)
    if (outcome === 'changed') report(`Kept ${titleOf(item)}, because its value was not set by the chart.`)
    if (typeof outcome === 'string') return true
    report(
      `WARNING: Kept ${titleOf(item)}, because ${outcome.keptBecause}. To remove it, run this in a monitor's pod:\n  task run ${outcome.command.map(quoted).join(' ')}`,
    )
    return false
  }

  #attempt(item: Item): Promise<Outcome> {
    switch (item.kind) {
      case 'user':
        return this.#removeUser(item.name)
      case 'acl':
        return this.#removeAcl(item.acl)
      case 'quota':
        return this.#removeQuota(item)
      case 'setting':
        return this.#removeSetting(item)
    }
  }

  async #removeUser(name: string): Promise<Outcome> {
    const [user] = await this.#admin.describeUserScramCredentials([name])
    if (user === undefined) return 'absent'
    for (const mechanism of user.mechanisms)
      await this.#admin.alterUserScramCredentials(name, null, { mechanism })
    return 'removed'
  }

  async #removeQuota({ entity, key, value }: Item & { kind: 'quota' }): Promise<Outcome> {
    const quotas = await this.#admin.describeClientQuotas(entity)
    const current = quotas.find(quota => isDeepStrictEqual(quota.entity, entity))?.limits[key]
    if (current === undefined) return 'absent'
    if (current !== value) return 'changed'
    await this.#admin.alterClientQuotas(entity, { [key]: null })
    return 'removed'
  }

  async #removeSetting({ topic, key, value }: Item & { kind: 'setting' }): Promise<Outcome> {
    const current = (await this.#admin.describeTopicConfigs([topic], [key])).get(topic)?.[0]
    if (!current?.isOwn) return 'absent'
    if (current.value?.trim() !== value.trim()) return 'changed'
    const keptBecause = reasonToKeepSetting(current)
    if (keptBecause !== null)
      return { keptBecause, command: ['kafka-configs', '--alter', '--topic', topic, '--delete-config', key] }
    await this.#admin.alterConfigs({ type: 'topic', name: topic }, { [key]: null })
    return 'removed'
  }

  async #removeAcl(acl: Acl): Promise<Outcome> {
    const command = commandToRemove(acl)
    try {
      this.#acls ??= await this.#admin.describeAcls()
    } catch (error) {
      if (!(error instanceof ServerError && error.code === errorCode.SECURITY_DISABLED)) throw error
      return { keptBecause: 'ACLs cannot be changed while authorization is off', command }
    }
    const others = this.#acls.filter(
      other => other.resourceName !== acl.resourceName || !isDeepStrictEqual(other, acl),
    )
    if (others.length === this.#acls.length) return 'absent'
    this.#allowsEveryone ??= await this.#mayAllowEveryone()
    const keptBecause = reasonToKeepAcl(acl, others, this.#allowsEveryone)
    if (keptBecause !== null) return { keptBecause, command }
    await this.#admin.deleteAcls(acl)
    this.#acls = others
    return 'removed'
  }

  /** Brokers list the settings of their authorizer but hide the values, so the chart passes the value on. */
  async #mayAllowEveryone(): Promise<boolean> {
    const { brokers } = await this.#admin.describeCluster()
    const broker = { type: 'broker', name: String(brokers[0]!.id) } as const
    const [setting] = await this.#admin.describeConfigs(broker, ['allow.everyone.if.no.acl.found'])
    return (
      setting !== undefined && (setting.value ?? this.#context.env.ALLOW_EVERYONE)?.toLowerCase() !== 'false'
    )
  }
}

function commandToRemove(acl: Acl): string[] {
  const permission = acl.permissionType.toLowerCase()
  const resource = `--${acl.resourceType.toLowerCase().replace('_', '-')}`
  return [
    'kafka-acls',
    '--remove',
    '--force',
    `--${permission}-principal=${acl.principal}`,
    `--${permission}-host=${acl.host}`,
    `--operation=${acl.operation.replace('_', '')}`,
    acl.resourceType === 'CLUSTER' ? resource : `${resource}=${acl.resourceName}`,
    `--resource-pattern-type=${acl.patternType.toLowerCase()}`,
  ]
}
