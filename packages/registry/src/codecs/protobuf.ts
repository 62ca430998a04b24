import {
  createFileRegistry,
  type DescFile,
  type DescMessage,
  fromBinary,
  type Registry,
} from '@bufbuild/protobuf'
import { type DescriptorProto, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt'
import { decodeIndexes, encodeIndexes, indexesOf } from '@vivarium/kafka-client/internal'
import { isJsonObject } from '@vivarium/platform/internal/base'
import { descriptorSetOf } from '../schemas/protobuf/protobuf.ts'
import { type Codec, parseExactly } from './codec.ts'
import { decodeToJson, encodeFromJson } from './protobuf-json.ts'

/**
 * Compiles a `.proto` file with the registry's parser. `references` are the files that it may import, by
 * name.
 */
export function compileProto(
  source: string,
  references: ReadonlyMap<string, string>,
): { file: DescFile; registry: Registry } {
  const set = fromBinary(FileDescriptorSetSchema, descriptorSetOf(source, references))
  const names = new Set(set.file.map(({ name }) => name))
  const missing = new Set(set.file.flatMap(({ dependency }) => dependency.filter(name => !names.has(name))))
  // Drop missing imports. An import that only defines options is not needed for decoding.
  for (const file of set.file) file.dependency = file.dependency.filter(name => names.has(name))
  try {
    const registry = createFileRegistry(set)
    return { file: registry.getFile(set.file.at(-1)!.name)!, registry }
  } catch (cause) {
    const hint = missing.size === 0 ? '' : `; the imported ${[...missing].join(' and ')} is missing`
    throw new Error(`${(cause as Error).message}${hint}`, { cause })
  }
}

/**
 * Shows Protocol Buffers as JSON. Any message but the file's first names its type in the field `@type`, so that a record
 * that is shown and written again stays the same message.
 */
export function protobufCodec(schema: string, references: ReadonlyMap<string, string>): Codec {
  const { file, registry } = compileProto(schema, references)
  const first = messageAt(file, registry, [0])
  const split = (bytes: Buffer) => {
    const found = decodeIndexes(bytes, 0, bytes.length)
    if (found === null) throw new Error('it has no message indexes')
    return { type: messageAt(file, registry, found.indexes), body: bytes.subarray(found.at) }
  }
  return {
    kind: 'Protocol Buffers',
    name: first.typeName,
    nameIn: bytes => split(bytes).type.typeName,
    read: bytes => {
      const { type, body } = split(bytes)
      const fields = decodeToJson(type, body, registry) as object
      return JSON.stringify(type === first ? fields : { '@type': type.typeName, ...fields })
    },
    write: json => {
      const typed = parseExactly(json)
      const { '@type': name = first.typeName, ...fields } = Object(typed)
      const type = registry.getMessage(name)
      if (type?.file !== file) throw new Error(`@type: the schema has no message ${name}`)
      const body = encodeFromJson(type, isJsonObject(typed) ? fields : typed, registry)
      return Buffer.concat([encodeIndexes(indexesOf(type)), body])
    },
  }
}

/**
 * Finds a message type by the message indexes of Confluent's wire format. Searches the raw descriptor,
 * because the indexes also count the entry types that Protobuf generates for map fields.
 */
function messageAt({ proto }: DescFile, registry: Registry, indexes: readonly number[]): DescMessage {
  const names = proto.package === '' ? [] : [proto.package]
  let messages: readonly DescriptorProto[] = proto.messageType
  for (const index of indexes) {
    names.push(messages[index]?.name ?? '?')
    messages = messages[index]?.nestedType ?? []
  }
  const found = registry.getMessage(names.join('.'))
  if (found === undefined) throw new Error(`the schema has no message ${indexes.join('.')}`)
  return found
}
