import { type DescFile, type DescMessage, fromBinary, type MessageShape, toBinary } from '@bufbuild/protobuf'
import { isReflectMessage, type ReflectMessage, reflect } from '@bufbuild/protobuf/reflect'
import { type DescriptorProto, FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt'
import { asError } from '../common/errors.ts'
import type { Format } from './formats.ts'
import { decodeIndexes, encodeIndexes, indexesOf } from './message-indexes.ts'
import { registeredFormat } from './registered-format.ts'
import type { SchemaRegistry } from './registry.ts'
import { inContextOf } from './registry-requests.ts'
import type { RegistrySession, SchemaDetails } from './registry-session.ts'
import { Lazy, remember, type Steps } from './steps.ts'
import { hasId, headBytes, readId, withId } from './wire-format.ts'

export { type RegisteredSchema, type SchemaRegistry, schemaRegistry, schemasInMemory } from './registry.ts'

/**
 * A format for Protocol Buffers with a schema registry, compatible with Confluent's serializers. `message`
 * comes from the code that `protoc-gen-es` generates. Writing registers the message's `.proto` file and all
 * files that this file imports. Reading rejects a record that holds a different message type, according to
 * the message indexes in its prefix.
 *
 * @example topic('orders', { value: protobuf(schemaRegistry('http://localhost:8081'), 'orders-value', OrderSchema) })
 */
export function protobuf<D extends DescMessage>(
  registry: SchemaRegistry,
  subject: string,
  message: D,
): Format<MessageShape<D>> {
  return registeredFormat(registry, subject, session => formatOf(session, subject, message))
}

function formatOf<D extends DescMessage>(
  session: RegistrySession,
  subject: string,
  message: D,
): Format<MessageShape<D>> {
  const ownIndexes = encodeIndexes(indexesOf(message))
  const ownId = new Lazy(function* () {
    const { schema, details } = yield* withReferences(session, subject, message.file, new Map())
    return yield* session.register(subject, schema, details)
  })
  const writers = new Map<number, Lazy<readonly DescriptorProto[]>>()
  const writerOf = (id: number) =>
    writers.get(id) ??
    remember(writers, id, new Lazy(() => messagesOf(session, id, subject), { keepsVerdict: true }))
  // Fields have numbers, so a record with the indexes of this message needs no schema.
  const isOwn = (bytes: Buffer, start: number, end: number) =>
    end - start >= headBytes + ownIndexes.length &&
    ownIndexes.every((byte, at) => bytes[start + headBytes + at] === byte)
  return {
    name: `protobuf ${message.typeName}`,
    prepareSerialize: () => ownId.prepare(),
    serialize: value => {
      // toBinary would write the fields of another message that happen to have the same names.
      if ((value.$typeName ?? message.typeName) !== message.typeName)
        throw new TypeError(`the value is a ${value.$typeName}, not a ${message.typeName}`)
      checkFields(reflect(message, value))
      return withId(ownId.get(), ownIndexes, toBinary(message, value))
    },
    prepareDeserialize: (bytes, start, end) =>
      !hasId(bytes, start, end) || isOwn(bytes, start, end)
        ? undefined
        : writerOf(readId(bytes, start, end)).prepare(),
    deserialize: (bytes, start, end) => {
      const id = readId(bytes, start, end)
      if (isOwn(bytes, start, end))
        return fromBinary(message, bytes.subarray(start + headBytes + ownIndexes.length, end))
      const found = decodeIndexes(bytes, start + headBytes, end)
      if (found === null) throw new TypeError('it has no message indexes after the id of its schema')
      const name = nameAt(writerOf(id).get(), found.indexes) ?? message.name
      if (name !== message.name)
        throw new TypeError(`it holds the message ${name} of schema ${id}, not ${message.name}`)
      return fromBinary(message, bytes.subarray(found.at, end))
    },
  }
}

/** `toBinary` converts some values of a wrong type in silence, whereas the setters of the reflection API refuse them. */
function checkFields(message: ReflectMessage): void {
  const probe = reflect(message.desc)
  for (const field of message.fields.filter(field => message.isSet(field))) {
    const parts: unknown[] = []
    try {
      if (field.fieldKind === 'list')
        for (const item of message.get(field)) {
          probe.get(field).add(item)
          parts.push(item)
        }
      else if (field.fieldKind === 'map')
        for (const [key, item] of message.get(field)) {
          probe.get(field).set(key, item)
          parts.push(item)
        }
      else {
        parts.push(message.get(field))
        probe.set(field, parts[0])
      }
    } catch (error) {
      throw new TypeError(`invalid ${field}: ${asError(error).message}`, { cause: error })
    }
    for (const part of parts) if (isReflectMessage(part)) checkFields(part)
  }
}

/** The files that every registry knows. */
const builtIn = /^(google\/protobuf\/|confluent\/(meta|type\/decimal)$)/

/**
 * Registers each import of a `.proto` file under a subject named after the import. Returns the file's schema
 * and references, ready to be registered. `versions` holds the version of each import that is already
 * registered.
 */
function* withReferences(
  session: RegistrySession,
  subject: string,
  file: DescFile,
  versions: Map<string, number>,
): Steps<{ schema: string; details: SchemaDetails }> {
  const references = []
  for (const imported of file.dependencies.filter(({ name }) => !builtIn.test(name))) {
    const name = `${imported.name}.proto`
    if (!versions.has(name)) {
      const { schema, details } = yield* withReferences(session, subject, imported, versions)
      yield* session.register(inContextOf(subject, name), schema, details)
      const found = yield* session.lookUp(inContextOf(subject, name), schema, details)
      if (found === null) throw new Error(`the registry has accepted ${name}, but does not find it`)
      versions.set(name, found.version)
    }
    references.push({ name, subject: name, version: versions.get(name)! })
  }
  const schema = Buffer.from(toBinary(FileDescriptorProtoSchema, file.proto)).toString('base64')
  return { schema, details: { schemaType: 'PROTOBUF', references } }
}

/** The messages of a writer's file; none if the registry does not return descriptors. */
function* messagesOf(
  session: RegistrySession,
  id: number,
  subject: string,
): Steps<readonly DescriptorProto[]> {
  const schema = yield* session.find(id, subject, 'serialized')
  if (!/^[A-Za-z0-9+/]+=*$/.test(schema)) return []
  return fromBinary(FileDescriptorProtoSchema, Buffer.from(schema, 'base64')).messageType
}

function nameAt(
  messages: readonly DescriptorProto[],
  [first, ...rest]: readonly number[],
): string | undefined {
  const found = messages[first!]
  return found === undefined || rest.length === 0 ? found?.name : nameAt(found.nestedType, rest)
}
