interface Primitives {
  null: null
  boolean: boolean
  int: number
  /** A bigint beyond ±2⁵³. */
  long: number | bigint
  float: number
  double: number
  bytes: Buffer
  string: string
}

/**
 * The TypeScript type of the values that an Avro schema literal describes. Named types that the schema only
 * references become `unknown`. The whole result is `unknown` if the schema has a general type, such as avsc's
 * `Schema`, instead of a literal type.
 */
export type AvroValue<S, Namespace extends string = ''> = string extends S
  ? unknown
  : S extends keyof Primitives
    ? Primitives[S]
    : S extends readonly unknown[]
      ? UnionValue<S, Namespace>
      : S extends { type: 'array'; items: infer Item }
        ? AvroValue<Item, Namespace>[]
        : S extends { type: 'map'; values: infer Value }
          ? Record<string, AvroValue<Value, Namespace>>
          : S extends { type: 'enum'; symbols: readonly (infer Symbol)[] }
            ? Symbol
            : S extends { type: 'fixed' }
              ? Buffer
              : S extends { type: 'record' | 'error'; fields: readonly (infer Field)[] }
                ? {
                    [F in Field as F extends { name: infer Name extends string } ? Name : never]: FieldValue<
                      F,
                      NamespaceOf<S, Namespace>
                    >
                  }
                : S extends { type: infer Inner extends string }
                  ? AvroValue<Inner>
                  : unknown

type FieldValue<F, Namespace extends string> = F extends { type: infer Type }
  ? AvroValue<Type, Namespace>
  : unknown

/**
 * The value of an Avro union. If two branches of the union have the same JavaScript type, each value is
 * wrapped in an object whose key is the name of the branch: `{ 'shop.Paid': … }`.
 */
type UnionValue<
  Branches extends readonly unknown[],
  Namespace extends string,
> = number extends Branches['length']
  ? AvroValue<Branches[number], Namespace>
  : IsAmbiguous<Branches> extends true
    ? Wrapped<Branches[number], Namespace>
    : AvroValue<Branches[number], Namespace>

type IsAmbiguous<Branches, Seen = never> = Branches extends readonly [infer First, ...infer Rest]
  ? [Extract<JavaScriptKind<TypeName<First>>, Seen>] extends [never]
    ? IsAmbiguous<Rest, Seen | JavaScriptKind<TypeName<First>>>
    : true
  : false

type TypeName<S> = S extends { type: infer Name } ? Name : S

type JavaScriptKind<Name> = Name extends 'int' | 'long' | 'float' | 'double'
  ? 'number'
  : Name extends 'string' | 'enum'
    ? 'string'
    : Name extends 'bytes' | 'fixed'
      ? 'buffer'
      : Name extends 'record' | 'error' | 'map'
        ? 'object'
        : Name

type Wrapped<Branch, Namespace extends string> = Branch extends unknown
  ? TypeName<Branch> extends 'null'
    ? null
    : { [Name in BranchName<Branch, Namespace>]: AvroValue<Branch, Namespace> }
  : never

type BranchName<S, Namespace extends string> = S extends { name: infer Name extends string }
  ? FullName<Name, NamespaceOf<S, Namespace>>
  : TypeName<S> extends keyof Primitives | 'array' | 'map'
    ? TypeName<S>
    : FullName<TypeName<S> & string, Namespace>

type FullName<Name extends string, Namespace extends string> = Name extends `${string}.${string}`
  ? Name
  : Namespace extends ''
    ? Name
    : `${Namespace}.${Name}`

type NamespaceOf<S, Outer extends string> = S extends { name: `${infer First}.${infer Rest}` }
  ? Qualifier<First, Rest>
  : S extends { namespace: infer Own extends string }
    ? Own
    : Outer

/** All parts of a dotted name but the last. */
type Qualifier<Head extends string, Rest> = Rest extends `${infer Next}.${infer More}`
  ? Qualifier<`${Head}.${Next}`, More>
  : Head

/** The type of the values that a JSON Schema describes, as far as the schema is written in place. */
export type JsonSchemaValue<S> = S extends { const: infer Value }
  ? Value
  : S extends { enum: readonly (infer Value)[] }
    ? Value
    : S extends { anyOf: readonly (infer Part)[] } | { oneOf: readonly (infer Part)[] }
      ? JsonSchemaValue<Part>
      : S extends { type: 'string' }
        ? string
        : S extends { type: 'number' | 'integer' }
          ? number
          : S extends { type: 'boolean' }
            ? boolean
            : S extends { type: 'null' }
              ? null
              : S extends { type: 'array'; items: infer Item }
                ? JsonSchemaValue<Item>[]
                : S extends { type: 'object'; properties: infer Properties }
                  ? ObjectValue<Properties, S extends { required: readonly (infer Name)[] } ? Name : never>
                  : unknown

type ObjectValue<Properties, Required> = {
  [Name in keyof Properties as Name extends Required ? Name : never]: JsonSchemaValue<Properties[Name]>
} & { [Name in keyof Properties as Name extends Required ? never : Name]?: JsonSchemaValue<Properties[Name]> }
