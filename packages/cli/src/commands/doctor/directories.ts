import { access, constants, readdir, readFile, stat, statfs } from 'node:fs/promises'
import { join } from 'node:path'
import { decodeText, parseProperties } from '@vivarium/platform'
import { fileSystemSpace } from '@vivarium/platform/internal/base'
import { nodeDisk } from '@vivarium/platform/node'
import { looksWhole } from '@vivarium/zookeeper-server/files'
import { openTxnLog } from '../../zookeeper-files/txn-log.ts'
import { type Finding, ok, problem, some, warning } from './finding.ts'
import { examineSpace } from './space.ts'

/** Examines a data directory of Kafka or ZooKeeper. */
export async function examineDirectory(path: string): Promise<Finding[]> {
  const names = await readdir(path)
  const isZooKeeper = names.includes('version-2') || names.includes('myid')
  const isKafka =
    !isZooKeeper && (names.includes('meta.properties') || names.some(name => /.-\d+$/.test(name)))
  const findings = await examineDisk(path)
  if (isZooKeeper) findings.push(...(await examineZooKeeperData(path, names)))
  if (isKafka) findings.push(...(await examineKafkaData(path, names)))
  if (!isZooKeeper && !isKafka)
    findings.push(
      names.length === 0
        ? ok(path, 'is empty: a server can start here')
        : warning(
            path,
            'holds neither Kafka nor ZooKeeper data',
            'pass the directory of dataDir or log.dirs',
          ),
    )
  return findings
}

/** Examines whether a server can write to a directory and has free space there. */
export async function examineDisk(path: string): Promise<Finding[]> {
  const findings: Finding[] = []
  try {
    await access(path, constants.R_OK | constants.W_OK | constants.X_OK)
  } catch {
    const { uid } = await stat(path)
    findings.push(
      problem(
        path,
        'is not writable by you',
        `run the server as the owner (user id ${uid}), or: chown -R $(id -u) ${path}`,
      ),
    )
  }
  findings.push(examineSpace(path, fileSystemSpace(await statfs(path))))
  return findings
}

async function examineZooKeeperData(path: string, names: readonly string[]): Promise<Finding[]> {
  const findings: Finding[] = []
  if (names.includes('myid')) {
    const id = decodeText(await readFile(join(path, 'myid'))).trim()
    if (!/^\d{1,3}$/.test(id) || Number(id) > 255)
      findings.push(
        problem(
          join(path, 'myid'),
          `holds "${id}", which is not a server id`,
          'write the N of this server’s server.N line, from 1 to 255',
        ),
      )
  }
  const folder = join(path, 'version-2')
  const files = await readdir(folder).catch(() => [])
  const newest = (prefix: string) =>
    files
      .filter(name => name.startsWith(prefix))
      .sort(byZxid)
      .at(-1)
  const snapshot = newest('snapshot.')
  const log = newest('log.')
  if (snapshot === undefined && log !== undefined)
    findings.push(
      problem(
        folder,
        'has transaction logs but no snapshot, so a server refuses to start',
        'copy the snapshots back; if there never was one, set snapshot.trust.empty=true for one start',
      ),
    )
  if (
    snapshot !== undefined &&
    !(await looksWhole(nodeDisk, { path: join(folder, snapshot), name: snapshot, zxid: 0n }))
  )
    findings.push(
      warning(
        join(folder, snapshot),
        'is incomplete: the server starts from the previous one',
        'no action needed if there is an older one; otherwise empty version-2, so that this server syncs from the others',
      ),
    )
  if (log !== undefined) findings.push(await examineTxnLog(join(folder, log)))
  return findings
}

function byZxid(a: string, b: string): number {
  return a.length - b.length || (a < b ? -1 : 1)
}

async function examineTxnLog(path: string): Promise<Finding> {
  let count = 0
  try {
    for await (const { isDamaged, header } of (await openTxnLog(path)).transactions) {
      if (isDamaged)
        return problem(
          path,
          `transaction 0x${header.zxid.toString(16)} has a wrong checksum`,
          'in an ensemble, empty version-2 on this server, so that it syncs from the others. A standalone server needs its backup',
        )
      count++
    }
  } catch (error) {
    return warning(
      path,
      `is truncated: ${(error as Error).message}`,
      'no action needed after a crash: that transaction was never acknowledged',
    )
  }
  return ok(path, `${count} transactions, all with valid checksums`)
}

async function examineKafkaData(path: string, names: readonly string[]): Promise<Finding[]> {
  const findings: Finding[] = []
  const partitions = names.filter(name => /.-\d+$/.test(name))
  const strays = names.filter(name => name.endsWith('-stray'))
  if (names.includes('meta.properties')) {
    const meta = parseProperties(await readFile(join(path, 'meta.properties')), 'meta.properties')
    const owner = `broker ${meta.get('broker.id')?.value ?? '?'} of cluster ${meta.get('cluster.id')?.value ?? '?'}`
    findings.push(ok(path, `${partitions.length} partitions of ${owner}`))
  } else
    findings.push(
      warning(
        path,
        `${partitions.length} partitions, but no meta.properties says whose they are`,
        'no action needed if the broker is the right one: it writes the file at startup',
      ),
    )
  if (strays.length > 0)
    findings.push(
      warning(
        path,
        `holds partitions that the cluster did not know when the broker started: ${some(strays)}`,
        'delete these directories once you are sure that their topics are gone',
      ),
    )
  return findings
}
