/** A type of another subject to which a schema refers by name. */
export interface SchemaReference {
  readonly subject: string
  readonly version: number
}

/** A schema as registries return it. */
export interface SchemaWithReferences {
  readonly schema: string
  /** Missing for Avro. */
  readonly schemaType?: string
  readonly references?: readonly SchemaReference[]
}

type AvroNode = string | readonly AvroNode[] | { readonly [key: string]: unknown }

/**
 * Returns a self-contained Avro schema: each type from a referenced subject is inlined at its first use.
 * Schemas in other formats are returned unchanged, because their readers do not need the referenced types.
 */
export function selfContained(
  found: SchemaWithReferences,
  find: (reference: SchemaReference) => SchemaWithReferences,
): string {
  const { schema, schemaType = 'AVRO', references = [] } = found
  if (schemaType !== 'AVRO' || references.length === 0) return schema
  const types = new Map<string, AvroNode>()
  const seen = new Set<string>()
  const collect = (list: readonly SchemaReference[]) => {
    for (const reference of list) {
      const place = `${reference.subject} ${reference.version}`
      if (seen.has(place)) continue
      seen.add(place)
      const other = find(reference)
      collect(other.references ?? [])
      define(JSON.parse(other.schema), '', types)
    }
  }
  collect(references)
  return JSON.stringify(include(JSON.parse(schema), '', types, new Set()))
}

function fullName({ name, namespace }: { name: string; namespace?: string }, around: string): string {
  const space = namespace ?? around
  return name.includes('.') || space === '' ? name : `${space}.${name}`
}

/**
 * Returns the full name of the Avro type that a schema node defines, or null if the node defines no named
 * type.
 */
function definedName(node: AvroNode, namespace: string): string | null {
  const { type, name } = Object(node) as { type?: unknown; name?: unknown }
  const isNamed = typeof name === 'string' && ['record', 'error', 'enum', 'fixed'].includes(type as string)
  return isNamed ? fullName(node as never, namespace) : null
}

function namespaceOf(name: string): string {
  return name.slice(0, Math.max(0, name.lastIndexOf('.')))
}

/**
 * Recursively collects the named types of an Avro schema. Each type gets an explicit namespace, so that it
 * can be inlined into any other schema.
 */
function define(node: AvroNode, namespace: string, types: Map<string, AvroNode>): AvroNode {
  const name = definedName(node, namespace)
  const inner = name === null ? namespace : namespaceOf(name)
  if (name !== null) types.set(name, { ...(node as object), namespace: inner })
  return mapParts(node, part => define(part, inner, types))
}

/**
 * Inlines the definition of each referenced type at its first use. Later uses refer to the type by name,
 * because Avro does not allow a type to be defined twice.
 */
function include(
  node: AvroNode,
  namespace: string,
  types: ReadonlyMap<string, AvroNode>,
  defined: Set<string>,
): AvroNode {
  if (typeof node === 'string') {
    const name = [fullName({ name: node }, namespace), node].find(
      candidate => defined.has(candidate) || types.has(candidate),
    )
    return name === undefined || defined.has(name) ? node : include(types.get(name)!, '', types, defined)
  }
  const name = definedName(node, namespace)
  if (name !== null && defined.has(name)) return name
  if (name !== null) defined.add(name)
  return mapParts(node, part => include(part, name === null ? namespace : namespaceOf(name), types, defined))
}

/**
 * Applies `change` to the types that are directly nested in an Avro type, such as field types and union
 * branches.
 */
function mapParts(node: AvroNode, change: (part: AvroNode) => AvroNode): AvroNode {
  if (typeof node === 'string') return node
  if (Array.isArray(node)) return node.map(change)
  const changed = Object.entries(node as Record<string, AvroNode>).map(([key, value]) => {
    if (key === 'type' || key === 'items' || key === 'values') return [key, change(value)]
    if (key !== 'fields') return [key, value]
    const fields = value as unknown as readonly { type: AvroNode }[]
    return [key, fields.map(field => ({ ...field, type: change(field.type) }))]
  })
  return Object.fromEntries(changed)
}
