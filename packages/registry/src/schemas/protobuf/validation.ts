import {
  type Enum,
  eachMessage,
  type File,
  Label,
  type Message,
  maxFieldNumber,
  scopeOf,
} from './descriptors.ts'

/**
 * Finds what would make the data of a file ambiguous: names and numbers that are out of range, reserved or
 * used twice.
 */
export function defectsOf(file: File): string[] {
  const defects = [
    ...duplicateNames(
      [...file.messageType, ...file.enumType, ...file.extension, ...file.service],
      scopeOf(file),
    ),
    ...file.enumType.flatMap(type => enumDefects(type, scopeOf(file))),
  ]
  const perMessage: string[][] = []
  eachMessage(file, (message, fullName) => perMessage.push(messageDefects(message, fullName, file)))
  return defects.concat(perMessage.flat())
}

function messageDefects(message: Message, fullName: string, { syntax }: File): string[] {
  const { field, nestedType, enumType, extension, reservedName, reservedRange } = message
  const invalid = field.flatMap(({ name, number, label }) => {
    const fieldName = `${fullName.slice(1)}.${name}`
    if (number < 1 || number > maxFieldNumber)
      return [`the number of ${fieldName} is not between 1 and ${maxFieldNumber}`]
    return label === Label.REQUIRED && syntax === 'proto3'
      ? [`${fieldName} is required, which proto3 does not allow`]
      : []
  })
  const ranges = reservedRange.map(({ start, end }) => ({ start, end: end - 1 }))
  return [
    ...invalid,
    ...duplicateNames([...field, ...nestedType, ...enumType, ...extension], fullName),
    ...duplicateNumbers(field, fullName),
    ...reservedMembers(field, reservedName, ranges, fullName),
    ...enumType.flatMap(type => enumDefects(type, fullName)),
  ]
}

function enumDefects({ name, value, options, reservedName, reservedRange }: Enum, scope: string): string[] {
  const fullName = `${scope}.${name}`
  return [
    ...duplicateNames(value, fullName),
    ...(options?.allowAlias === true ? [] : duplicateNumbers(value, fullName)),
    ...reservedMembers(value, reservedName, reservedRange, fullName),
  ]
}

interface Member {
  readonly name: string
  readonly number: number
}

function duplicates<T>(keys: readonly T[]): T[] {
  const seen = new Set<T>()
  return keys.filter(key => seen.size === seen.add(key).size)
}

function duplicateNames(members: readonly { name: string }[], scope: string): string[] {
  return duplicates(members.map(({ name }) => name)).map(
    name => `${`${scope}.${name}`.slice(1)} is defined twice`,
  )
}

function duplicateNumbers(members: readonly Member[], scope: string): string[] {
  return duplicates(members.map(({ number }) => number)).map(
    number => `${scope.slice(1)} uses the number ${number} twice`,
  )
}

/** `ranges` include their ends. */
function reservedMembers(
  members: readonly Member[],
  names: readonly string[],
  ranges: readonly { start: number; end: number }[],
  scope: string,
): string[] {
  if (names.length + ranges.length === 0) return []
  const reservedNames = new Set(names)
  const ahead = ranges.toSorted((a, b) => b.start - a.start)
  return members
    .toSorted((a, b) => a.number - b.number)
    .filter(({ name, number }) => {
      while (ahead.length > 0 && ahead.at(-1)!.end < number) ahead.pop()
      return reservedNames.has(name) || (ahead.at(-1)?.start ?? Infinity) <= number
    })
    .map(({ name }) => `${scope.slice(1)}.${name} uses a reserved name or number`)
}
