import { clusterName, type Operation, operations, operationsOf, type ResourceType } from './acls/acl.ts'
import type { Authorizer } from './acls/authorizer.ts'
import type { SaslSession } from './sasl-session.ts'

/** The principal of unauthenticated connections. */
export const anonymous = 'User:ANONYMOUS'

/** The user at the other end of a connection. */
export class Client {
  /** Such as `User:alice`. */
  readonly principal: string
  /** The principal for the former name of the client's certificate, if that differs. Stored ACLs may hold it. */
  readonly formerPrincipal: string | undefined
  readonly host: string
  readonly listenerName: string
  /** When the connection was opened. */
  readonly connectedMs: number
  /** The SASL session, which the client renews by re-authenticating; null without SASL. */
  readonly login: SaslSession | null
  readonly #authorizer: Authorizer | null

  constructor(
    principal: string,
    connection: {
      host: string
      listenerName: string
      connectedMs: number
      login?: SaslSession
      formerPrincipal?: string
      authorizer: Authorizer | null
    },
  ) {
    this.principal = principal
    this.formerPrincipal = connection.formerPrincipal
    this.host = connection.host
    this.listenerName = connection.listenerName
    this.connectedMs = connection.connectedMs
    this.login = connection.login ?? null
    this.#authorizer = connection.authorizer
  }

  /** Whether there is access control at all. */
  get isRestricted(): boolean {
    return this.#authorizer !== null
  }

  /** Whether the client may do this. The decision goes to the audit log. */
  may(operation: Operation, type: ResourceType, name: string = clusterName): boolean {
    if (this.#authorizer === null) return true
    const question = this.#question(operation, type, name)
    const isAllowed = this.#authorizer.isAllowed(question)
    this.#authorizer.record(question, isAllowed)
    return isAllowed
  }

  /**
   * Whether a listing shows this resource to the client. Listings silently omit unauthorized resources, so
   * nothing is logged.
   */
  sees(operation: Operation, type: ResourceType, name: string = clusterName): boolean {
    return this.#authorizer?.isAllowed(this.#question(operation, type, name)) ?? true
  }

  /** Whether the client may do this with any resource of the type. */
  maySomewhere(operation: Operation, type: ResourceType): boolean {
    return this.#authorizer?.isAllowedSomewhere(this.#question(operation, type, '')) ?? true
  }

  /** The operations that the client may do with a resource, one bit for each (KIP-430). */
  operations(type: ResourceType, name: string = clusterName): number {
    const allowed = operationsOf[type].filter(operation => this.sees(operation, type, name))
    return allowed.reduce((bits, operation) => bits | (1 << operations[operation]), 0)
  }

  #question(operation: Operation, type: ResourceType, name: string) {
    return {
      principal: this.principal,
      formerPrincipal: this.formerPrincipal,
      host: this.host,
      operation,
      type,
      name,
    }
  }
}
