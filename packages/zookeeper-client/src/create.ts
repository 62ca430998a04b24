import {
  type Acl,
  createMode,
  createRequest,
  createTtlRequest,
  encode,
  errorCode,
  opCode,
  openAcl,
  ZooKeeperError,
} from '@vivarium/zookeeper-protocol'
import { bytesOf, checkAcl, checkChoice, checkPath, describe } from './arguments.ts'
import type { OptionNames } from './option-names.ts'

/**
 * The create mode. An `ephemeral` znode is deleted when its session ends. A `sequential` mode appends a
 * sequence number to the name. A `container` is deleted once its last child has been deleted.
 */
type Mode = 'persistent' | 'ephemeral' | 'persistent-sequential' | 'ephemeral-sequential' | 'container'

/** Options for a new znode. */
export interface CreateOptions {
  /** Default: persistent. */
  mode?: Mode | undefined
  /** The ACL. Default: see the client's option `acl`. */
  acl?: readonly Acl[] | undefined
  /** Deletes a persistent znode if it has no children and has not changed for this long. */
  ttlMs?: number | undefined
  /**
   * Creates missing parent znodes, without data and with the ACL of the new znode. `true` creates persistent
   * parents. `'container'` creates container znodes, which the server deletes once their last child is gone.
   * Default: false.
   */
  parents?: boolean | 'container' | undefined
  /** @internal Whether the znode inherits everybody's permission to read its parent (`default-acls.ts`). */
  isOfRecipe?: boolean | undefined
}

export const createOptionNames: OptionNames<CreateOptions> = {
  mode: true,
  acl: true,
  ttlMs: true,
  parents: true,
  isOfRecipe: true,
}

/** Returns opcode and body of the request that creates `path`. `full` adds the chroot to a path. */
export function creation(
  path: string,
  data: Buffer | string | null,
  options: CreateOptions,
  full: (path: string) => string,
): { op: number; body: Buffer } {
  const { mode = 'persistent', acl = openAcl, ttlMs } = options
  checkChoice(mode, modes, 'the option mode', '. That is CreateMode in Curator and node-zookeeper-client')
  const isSequential = mode.endsWith('sequential')
  checkPath(path, { isSequential })
  checkAcl(acl, path)
  // With the chroot `/app`, a sequential create of `/` must send `/app/`, to get `/app/0000000001` rather
  // than `/app0000000001`. `full` would drop that slash, so append a dummy character and remove it
  // afterwards.
  const fullPath = isSequential ? full(`${path}1`).slice(0, -1) : full(path)
  const request = { path: fullPath, data: bytesOf(data, path), acl: [...acl] }
  if (ttlMs !== undefined) {
    if (!Number.isInteger(Number(ttlMs)))
      throw new TypeError(`the option ttlMs is ${describe(ttlMs)}; it takes a whole number of milliseconds`)
    if (!mode.startsWith('persistent')) {
      throw new ZooKeeperError(errorCode.BADARGUMENTS, path, {
        detail: `ttlMs cannot be given for mode ${mode}`,
      })
    }
    const flags = isSequential ? createMode.PERSISTENT_SEQUENTIAL_WITH_TTL : createMode.PERSISTENT_WITH_TTL
    return { op: opCode.createTTL, body: encode(createTtlRequest, { ...request, flags, ttl: BigInt(ttlMs) }) }
  }
  const op = mode === 'container' ? opCode.createContainer : opCode.create2
  return { op, body: encode(createRequest, { ...request, flags: flagsOf[mode] }) }
}

const flagsOf: Record<Mode, number> = {
  persistent: createMode.PERSISTENT,
  ephemeral: createMode.EPHEMERAL,
  'persistent-sequential': createMode.PERSISTENT_SEQUENTIAL,
  'ephemeral-sequential': createMode.EPHEMERAL_SEQUENTIAL,
  container: createMode.CONTAINER,
}

const modes = Object.keys(flagsOf)
