import type { Acl } from '@vivarium/zookeeper-protocol'
import { permissionLetters, permissionsByLetter } from '@vivarium/zookeeper-protocol/internal'
import type { ZnodeAcl } from '../../api/znodes.ts'

export function aclOf({ perms, id }: Acl): ZnodeAcl {
  return { scheme: id.scheme ?? '', id: id.id ?? '', permissions: permissionLetters(perms) }
}

export function entryOf({ scheme, id, permissions }: ZnodeAcl) {
  const perms = [...permissions].reduce((sum, letter) => sum | permissionsByLetter.get(letter)!, 0)
  return { perms, id: { scheme, id } }
}
