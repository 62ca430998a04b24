import { ByteReader, MalformedBytesError } from '@vivarium/bytes'
import {
  type Acl,
  createMode,
  createRequest,
  extensionOpCode,
  opCode,
  permission,
  readMultiRequest,
  setAclRequest,
  ustring,
} from '@vivarium/zookeeper-protocol'
import { type Applied, configPath } from '../tree/data-tree.ts'
import type { WriteRequest } from '../writes/write-request.ts'
import type { AuditEvent } from './audit-log.ts'

type Operation = Pick<AuditEvent, 'operation' | 'znode' | 'znode_type' | 'acl'>

const names: ReadonlyMap<number, string> = new Map([
  [opCode.create, 'create'],
  [opCode.create2, 'create'],
  [opCode.createContainer, 'create'],
  [opCode.createTTL, 'create'],
  [opCode.delete, 'delete'],
  [opCode.deleteContainer, 'delete'],
  [extensionOpCode.deleteRecursive, 'delete'],
  [opCode.setData, 'setData'],
  [opCode.setACL, 'setAcl'],
  [opCode.multi, 'multiOperation'],
  [opCode.reconfig, 'reconfig'],
])
const modeNames: ReadonlyMap<number, string> = new Map(
  Object.entries(createMode).map(([name, flags]) => [flags, name.toLowerCase()]),
)

export function isAudited(code: number): boolean {
  return names.has(code)
}

/** Describes what a request asks for. */
export function requested({ opCode: code, body }: WriteRequest): Operation {
  return describe(code, body.reader())
}

/**
 * Describes the changes that a successful request has made, with the final names of sequential znodes.
 * Source: AuditHelper.
 */
export function performed(request: WriteRequest, applied: Applied): Operation[] {
  if (applied.parts === null) return [withPath(requested(request), applied)]
  if (request.opCode !== opCode.multi)
    return applied.parts.map(part => withPath({ operation: 'delete' }, part))
  return readMultiRequest(request.body.reader()).flatMap(({ type, body }, index) =>
    isAudited(type) ? [withPath(describe(type, new ByteReader(body)), applied.parts![index]!)] : [],
  )
}

function withPath(operation: Operation, { path }: Applied): Operation {
  return path === null ? operation : { ...operation, znode: path }
}

function describe(code: number, reader: ByteReader): Operation {
  const operation = names.get(code)!
  try {
    if (operation === 'multiOperation') return { operation }
    if (operation === 'reconfig') return { operation, znode: configPath }
    if (operation === 'create') {
      const { path, flags } = createRequest.read(reader)
      return { operation, znode: path, znode_type: modeNames.get(flags) }
    }
    // All other requests begin with their path.
    if (operation !== 'setAcl') return { operation, znode: ustring.read(reader) ?? '' }
    const { path, acl } = setAclRequest.read(reader)
    return { operation, znode: path, acl: aclText(acl ?? []) }
  } catch (error) {
    if (error instanceof MalformedBytesError) return { operation }
    throw error
  }
}

const letters = {
  c: permission.CREATE,
  d: permission.DELETE,
  r: permission.READ,
  w: permission.WRITE,
  a: permission.ADMIN,
}

/** Apache puts nothing between the entries. */
function aclText(acl: readonly Acl[]): string {
  const granted = (perms: number) =>
    Object.entries(letters).flatMap(([letter, bit]) => (perms & bit ? letter : []))
  return acl.map(({ id, perms }) => `${id.scheme}:${id.id}:${granted(perms).join('')}`).join('')
}
