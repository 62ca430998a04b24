import { codecOf, EncodedElements } from './codec.ts'
import { isFlexible } from './frames.ts'
import type { Api } from './schema.ts'

/**
 * The items of a list in a response, encoded in advance. A broker encodes a long list over several turns of its
 * event loop, and can send the same bytes to many clients.
 */
export class EncodedItems {
  readonly #codec: ReturnType<typeof codecOf>
  readonly #elements = new EncodedElements()

  /** `field` names a list of structs in the top level of the response. */
  constructor(api: Api, version: number, field: string) {
    this.#codec = codecOf(api.response[field]!.element!.fields!, version, isFlexible(api, version), true)
  }

  add(item: unknown): void {
    this.#codec.write(this.#elements.writer, item as Record<string, unknown>)
    this.#elements.count++
  }

  /** Returns the value for the field. Its first element stands for all encoded items, and must not be read. */
  followedBy<T>(others: readonly T[]): T[] {
    return [this.#elements as T, ...others]
  }
}
