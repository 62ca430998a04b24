import { readBroker } from '@vivarium/broker/metadata'
import { type ClientAccess, errorCode, type ZooKeeper, ZooKeeperError } from '@vivarium/zookeeper-client'
import { type Finding, ok, problem } from './finding.ts'
import { examineZnodes } from './session.ts'

/** Facts that a broker registers when it joins a cluster. */
export interface BrokerRegistration {
  id: number
  /** Its advertised addresses, as `host:port`. */
  addresses: readonly string[]
  /** The cluster that each log directory belongs to, by the path of its meta.properties. */
  clusterIds: ReadonlyMap<string, string>
}

/** Examines whether ZooKeeper can be reached, and whether its cluster would accept this broker. */
export function examineRegistration(
  connect: string,
  access: ClientAccess,
  registration: BrokerRegistration,
): Promise<Finding[]> {
  const subject = `zookeeper.connect=${connect}`
  return examineZnodes(connect, { subject, access }, zk => compare(zk, subject, registration))
}

async function compare(zk: ZooKeeper, subject: string, registration: BrokerRegistration): Promise<Finding[]> {
  const clusterId = (await json<{ id: string }>(zk, '/cluster/id'))?.id ?? null
  const findings = [...registration.clusterIds]
    .filter(([, own]) => clusterId !== null && own !== clusterId)
    .map(([file, own]) =>
      problem(
        file,
        `belongs to cluster ${own}, but ZooKeeper holds cluster ${clusterId}`,
        'correct zookeeper.connect. If the old data can be discarded, give the broker an empty directory',
      ),
    )
  const registered = await read(zk, `/brokers/ids/${registration.id}`)
  if (registered === null)
    return [...findings, ok(subject, 'the ensemble responds, and this broker’s id is free')]
  const others = readBroker(registration.id, registered).endpoints.map(({ host, port }) => `${host}:${port}`)
  if (others.some(address => registration.addresses.includes(address)))
    return [...findings, ok(subject, `broker ${registration.id} is running`)]
  const fix = 'give each broker its own broker.id'
  return [
    ...findings,
    problem(`broker.id=${registration.id}`, `is used by the broker at ${others.join(', ')}`, fix),
  ]
}

async function read(zk: ZooKeeper, path: string): Promise<Buffer | null> {
  try {
    return (await zk.getData(path)).data
  } catch (error) {
    if (error instanceof ZooKeeperError && error.code === errorCode.NONODE) return null
    throw error
  }
}

async function json<T>(zk: ZooKeeper, path: string): Promise<T | null> {
  const data = await read(zk, path)
  return data === null ? null : JSON.parse(String(data))
}
