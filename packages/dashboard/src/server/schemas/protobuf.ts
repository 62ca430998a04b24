import { descriptorSetOf } from '@vivarium/registry/internal'
import protobuf from 'protobufjs'
import descriptor from 'protobufjs/ext/descriptor.js'
import { type Codec, checkUnderstood, parseExactly } from './codec.ts'

/** Deepest nesting of a message type that a record may use. */
const maxDepth = 32
export const asJson = { longs: String, enums: String, bytes: String, defaults: true, json: true }

interface MessageDescriptor {
  readonly name: string
  readonly nestedType: readonly MessageDescriptor[]
}

interface FileDescriptor {
  readonly package: string
  readonly messageType: readonly MessageDescriptor[]
}

/** The library's declared types lack what its descriptor extension adds. */
const { FileDescriptorSet } = descriptor as unknown as {
  FileDescriptorSet: { decode(bytes: Uint8Array): { file: FileDescriptor[] } }
}
const Root = protobuf.Root as unknown as { fromDescriptor(set: object, options: object): protobuf.Root }

/** Shows Protocol Buffers as JSON. `references` are the files that this one imports, by the names that it imports. */
export function protobufCodec(schema: string, references: ReadonlyMap<string, string>): Codec {
  const set = FileDescriptorSet.decode(descriptorSetOf(schema, references))
  const root = Root.fromDescriptor(set, { keepCase: true })
  const messageAt = (indexes: readonly number[]) => root.lookupType(nameAt(set.file.at(-1)!, indexes))
  const first = messageAt([0])
  return {
    kind: 'Protocol Buffers',
    name: first.fullName.slice(1),
    read: bytes => {
      const reader = protobuf.Reader.create(bytes)
      const type = messageAt(readIndexes(reader))
      return JSON.stringify(type.toObject(type.decode(reader), asJson))
    },
    write: json => {
      const typed = parseExactly(json) as Record<string, unknown>
      const message = first.fromObject(typed)
      checkUnderstood(typed, first.toObject(message, asJson))
      // A zero means the first message of the file.
      return Buffer.concat([Buffer.of(0), first.encode(message).finish()])
    },
  }
}

/**
 * Reads the indexes that identify a message: first in its file, then in each enclosing message. An empty list means the first
 * message.
 */
function readIndexes(reader: protobuf.Reader): number[] {
  const depth = reader.sint32()
  if (depth < 0 || depth > maxDepth) throw new Error(`a message cannot be ${depth} levels deep`)
  return depth === 0 ? [0] : Array.from({ length: depth }, () => reader.sint32())
}

/** Counts in the descriptor, where the entry types of maps take an index too. */
function nameAt(file: FileDescriptor, indexes: readonly number[]): string {
  let [name, messages] = [file.package === '' ? '' : `.${file.package}`, file.messageType]
  for (const index of indexes) {
    const message = messages[index]
    if (message === undefined) throw new Error(`the schema has no message ${indexes.join('.')}`)
    name += `.${message.name}`
    messages = message.nestedType
  }
  return name
}
