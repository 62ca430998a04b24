import {
  type Acl,
  createMode,
  createRequest,
  createTtlRequest,
  encode,
  errorCode,
  opCode,
  openAcl,
  pathProblem,
  ZooKeeperError,
} from '@vivarium/zookeeper-protocol'

/**
 * `ephemeral` znodes are deleted when the session ends. `sequential` appends a number to the name. A `container` is deleted after
 * its last child.
 */
type Mode = 'persistent' | 'ephemeral' | 'persistent-sequential' | 'ephemeral-sequential' | 'container'

/** Options for a new znode. */
export interface CreateOptions {
  /** Default: persistent. */
  mode?: Mode | undefined
  /** The ACL. Default: all permissions for everyone. */
  acl?: readonly Acl[] | undefined
  /** Deletes a persistent znode if it has no children and has not changed for this long. */
  ttlMs?: number | undefined
}

/** Returns opcode and body of the request that creates `path`, which must include the chroot. */
export function creation(
  path: string,
  data: Buffer | string | null,
  options: CreateOptions,
): { op: number; body: Buffer } {
  const { mode = 'persistent', acl = openAcl, ttlMs } = options
  const isSequential = mode.endsWith('sequential')
  // A sequential path may end with a slash. Then the name is just the number.
  checkPath(isSequential ? `${path}1` : path)
  const request = {
    path,
    data: typeof data === 'string' ? Buffer.from(data) : data,
    acl: [...acl],
  }
  if (ttlMs !== undefined) {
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

/** Throws BADARGUMENTS if the path is invalid. */
export function checkPath(path: string): void {
  const problem = pathProblem(path)
  if (problem !== null) throw new ZooKeeperError(errorCode.BADARGUMENTS, path, { detail: problem })
}
