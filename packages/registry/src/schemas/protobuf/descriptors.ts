// The model of a `.proto` file is its FileDescriptorProto, as `google/protobuf/descriptor.proto` defines it.
import {
  type DescriptorProto,
  type FieldDescriptorProto,
  type FileDescriptorProto,
  FieldDescriptorProto_Type as Type,
} from '@bufbuild/protobuf/wkt'

export {
  type DescriptorProto as Message,
  type EnumDescriptorProto as Enum,
  type FieldDescriptorProto as Field,
  FieldDescriptorProto_Label as Label,
  FieldDescriptorProto_Type as Type,
  type FileDescriptorProto as File,
} from '@bufbuild/protobuf/wkt'

export const maxFieldNumber = 2 ** 29 - 1
export const maxEnumNumber = 2 ** 31 - 1

/** The scalar types, by their keywords. */
export const scalars: ReadonlyMap<string, Type> = new Map(
  Object.values(Type)
    .filter(type => typeof type === 'number')
    .filter(type => type !== Type.MESSAGE && type !== Type.GROUP && type !== Type.ENUM)
    .map(type => [keywordOf(type), type]),
)

export function keywordOf(type: Type): string {
  return Type[type].toLowerCase()
}

/** The scope of a file's top-level names. Full names begin with a dot, so the root scope is empty. */
export function scopeOf(file: FileDescriptorProto): string {
  return file.package === '' ? '' : `.${file.package}`
}

/** The name of a field in JSON, unless the schema chooses another. */
export function defaultJsonName(name: string): string {
  return name.includes('_') ? name.replace(/_+(.?)/g, (_, letter: string) => letter.toUpperCase()) : name
}

/** The name of the message that stands for the entries of a map field. */
export function entryName(field: string): string {
  const camel = defaultJsonName(field)
  return `${camel.slice(0, 1).toUpperCase()}${camel.slice(1)}Entry`
}

export function isMapEntry(message: DescriptorProto): boolean {
  return message.options?.mapEntry === true
}

/** Returns the index of a field's oneof. Ignores the synthetic oneofs that represent `optional` in proto3. */
export function oneofIndexOf(field: FieldDescriptorProto): number | undefined {
  return Object.hasOwn(field, 'oneofIndex') && !field.proto3Optional ? field.oneofIndex : undefined
}

/** Calls `visit` for each message of a file, outer ones first. */
export function eachMessage(
  file: FileDescriptorProto,
  visit: (message: DescriptorProto, fullName: string) => void,
): void {
  const within = (messages: readonly DescriptorProto[], scope: string) => {
    for (const message of messages) {
      const fullName = `${scope}.${message.name}`
      visit(message, fullName)
      within(message.nestedType, fullName)
    }
  }
  within(file.messageType, scopeOf(file))
}
