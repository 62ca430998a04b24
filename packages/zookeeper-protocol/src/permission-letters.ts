import { permission } from './codes.ts'

/** The letters with which ZooKeeper's shell writes permissions, in the order of printing. */
export const permissionsByLetter: ReadonlyMap<string, number> = new Map([
  ['c', permission.CREATE],
  ['d', permission.DELETE],
  ['r', permission.READ],
  ['w', permission.WRITE],
  ['a', permission.ADMIN],
])

export function permissionLetters(perms: number): string {
  return Array.from(permissionsByLetter, ([letter, bit]) => ((perms & bit) === 0 ? '' : letter)).join('')
}
