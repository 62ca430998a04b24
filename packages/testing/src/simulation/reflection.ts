import type { Runtime, Session } from 'node:inspector'
import { realGlobal } from './actor.ts'

/** The global through which values pass between this module and the inspector. */
const slotName = '__vivariumReflected'

/**
 * The URLs of scripts by their ids. Listing the scripts is slow, so they are listed again only when an id is
 * unknown.
 */
const scriptUrls = new Map<string, string>()

interface Properties {
  internalProperties?: { name: string; value: Runtime.RemoteObject }[]
  privateProperties?: { name: string; value?: Runtime.RemoteObject }[]
}

interface Scope {
  readonly description: string
  readonly object: Record<string, unknown>
}

/** Returns the variables of each scope, ending with the top level of the module. */
function variablesOf(chain: readonly Scope[]): Record<string, unknown>[] {
  const scopes = chain.filter(({ description }) => !/^(Global|Script)/.test(description))
  const variables = scopes.map(({ object }) => object)
  // Vitest runs a module as a block inside a function, so the top level of the module consists of two scopes.
  const [block, wrapper] = scopes.slice(-2)
  if (wrapper?.description.startsWith('Closure') && block!.description.startsWith('Block'))
    variables.splice(-2, 2, { ...wrapper.object, ...block!.object })
  return variables
}

/**
 * Uses V8's inspector to read values that JavaScript code cannot reach: closure variables and private fields.
 */
export class Reflection {
  readonly #session: Session
  readonly #slot: { value?: unknown } = {}
  readonly #slotId: string

  constructor() {
    this.#session = new (realGlobal.process.getBuiltinModule('node:inspector').Session)()
    this.#session.connect()
    Reflect.set(realGlobal, slotName, this.#slot)
    this.#slotId = this.#post('Runtime.evaluate', { expression: slotName }).result.objectId!
    Reflect.deleteProperty(realGlobal, slotName)
  }

  /**
   * Returns the URL of the file that defines a function. `scopes` returns the variables of each scope around
   * the function, from the innermost scope to the outermost.
   */
  closureOf(target: object): { url: string; scopes: () => Record<string, unknown>[] } {
    const { internalProperties = [] } = this.#propertiesOf(target)
    const internal = (key: string) => internalProperties.find(({ name }) => name === key)?.value
    const scopes = () => {
      const list = this.#toLocal(internal('[[Scopes]]')) ?? []
      return variablesOf(Array.from(list as Scope[]))
    }
    return { url: this.#urlOf(internal('[[FunctionLocation]]')?.value.scriptId), scopes }
  }

  privateFieldsOf(target: object): unknown[] {
    return (this.#propertiesOf(target).privateProperties ?? []).map(({ value }) => this.#toLocal(value))
  }

  close(): void {
    this.#session.disconnect()
  }

  #urlOf(scriptId: string | undefined): string {
    if (scriptId === undefined) return ''
    if (!scriptUrls.has(scriptId)) {
      scriptUrls.set(scriptId, '')
      this.#session.on('Debugger.scriptParsed', ({ params }) => scriptUrls.set(params.scriptId, params.url))
      this.#post('Debugger.enable', {})
      this.#post('Debugger.disable', {})
      this.#session.removeAllListeners()
    }
    return scriptUrls.get(scriptId)!
  }

  #propertiesOf(target: object): Properties {
    this.#slot.value = target
    const { objectId } = this.#callOnSlot('function () { return this.value }', [])
    return this.#post<Properties>('Runtime.getProperties', { objectId, ownProperties: true })
  }

  #toLocal(remote: Runtime.RemoteObject | undefined): unknown {
    if (remote?.objectId === undefined) return remote?.value ?? remote?.unserializableValue
    this.#callOnSlot('function (value) { this.value = value }', [{ objectId: remote.objectId }])
    return this.#slot.value
  }

  #callOnSlot(functionDeclaration: string, args: object[]): Runtime.RemoteObject {
    return this.#post('Runtime.callFunctionOn', {
      objectId: this.#slotId,
      functionDeclaration,
      arguments: args,
    }).result
  }

  /**
   * Calls an inspector method synchronously. This works because an inspector session in the same thread
   * answers before `post` returns.
   */
  #post<T = { result: Runtime.RemoteObject }>(method: string, params: object): T {
    let outcome: [error: Error | null, result?: object | undefined] = [
      new Error(`the inspector did not answer ${method}`),
    ]
    this.#session.post(method, params, (...answer) => {
      outcome = answer
    })
    if (outcome[0] !== null) throw outcome[0]
    return outcome[1] as T
  }
}
