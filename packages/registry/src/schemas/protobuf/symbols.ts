import { InvalidSchemaError } from '../schema.ts'
import { type Enum, eachMessage, type Field, type File, type Message, scopeOf } from './descriptors.ts'

/**
 * Maximum length of a full name. Every full name includes the enclosing scope, which the file states only
 * once. Without a limit, a short file with a long scope name could use a huge amount of memory.
 */
const maxNameLength = 2_000

export interface Extension {
  readonly field: Field
  readonly fullName: string
}

/** The names that a file and its imports define. Full names begin with a dot. */
export class Symbols {
  readonly messages = new Map<string, { readonly message: Message; readonly file: File }>()
  readonly enums = new Map<string, Enum>()
  readonly extensions = new Map<string, Extension>()
  #extensionsByNumber: Map<string, Extension> | undefined

  /** If two files define a name, the later one wins. */
  constructor(files: Iterable<File>) {
    for (const file of files) {
      this.#add(file, scopeOf(file))
      eachMessage(file, (message, fullName) => {
        this.messages.set(fullName, { message, file })
        this.#add(message, fullName)
      })
    }
  }

  #add({ enumType, extension }: File | Message, scope: string): void {
    if (scope.length > maxNameLength)
      throw new InvalidSchemaError(
        `the name ${scope.slice(1, 60)}… is longer than ${maxNameLength} characters`,
      )
    for (const type of enumType) this.enums.set(`${scope}.${type.name}`, type)
    for (const field of extension) {
      const fullName = `${scope}.${field.name}`
      this.extensions.set(fullName, { field, fullName })
    }
  }

  /**
   * Resolves a message or enum name to its full name. As in protoc, the search stops at the innermost scope
   * that defines the first component of the name.
   */
  resolveType(name: string, scope: string): string | undefined {
    const isType = (fullName: string) => this.messages.has(fullName) || this.enums.has(fullName)
    if (name.startsWith('.')) return isType(name) ? name : undefined
    const [first] = name.split('.', 1)
    for (let at = scope; ; at = outer(at)) {
      if (isType(`${at}.${name}`)) return `${at}.${name}`
      if (at === '' || (first !== name && this.messages.has(`${at}.${first}`))) return undefined
    }
  }

  resolveExtension(name: string, scope: string): Extension | undefined {
    if (name.startsWith('.')) return this.extensions.get(name)
    for (let at = scope; ; at = outer(at)) {
      const found = this.extensions.get(`${at}.${name}`)
      if (found !== undefined || at === '') return found
    }
  }

  /** Finds an extension of a message. All files must be linked by then. */
  extensionOf(extendee: string, number: number): Extension | undefined {
    this.#extensionsByNumber ??= new Map(
      this.extensions
        .values()
        .map(extension => [`${extension.field.extendee} ${extension.field.number}`, extension]),
    )
    return this.#extensionsByNumber.get(`${extendee} ${number}`)
  }

  /** Returns a type's name relative to its package, unless that could mean another type in `scope`. */
  shortName(fullName: string, scope: string, packageScope: string): string {
    if (!fullName.startsWith(`${packageScope}.`)) return fullName
    const short = fullName.slice(packageScope.length + 1)
    return this.resolveType(short, scope) === fullName && !keywords.test(short) ? short : fullName
  }
}

/** A type with one of these names needs its full name, or the parser takes it for a keyword. */
const keywords =
  /^(message|enum|extend|extensions|option|oneof|reserved|optional|required|repeated|group|stream|double|float|bool|string|bytes|(u?int|sint|s?fixed)(32|64))\b/

function outer(scope: string): string {
  return scope.slice(0, Math.max(0, scope.lastIndexOf('.')))
}
