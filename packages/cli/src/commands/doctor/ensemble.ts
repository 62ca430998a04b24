import { type Finding, ok, problem, warning } from './finding.ts'

/** The response of a ZooKeeper server to `srvr`. */
export interface ServerFacts {
  address: string
  /** `leader`, `follower`, `observer` or `standalone`; null while it has no quorum. */
  mode: string | null
  error: string | null
  /** Whether it did not answer because it expects TLS. */
  wantsTls?: boolean
  zxid: bigint | null
  outstanding: number
}

/** Assesses an ensemble from the responses of its servers. */
export function examineEnsemble(servers: readonly ServerFacts[]): Finding[] {
  const findings: Finding[] = []
  const answering = servers.filter(({ error }) => error === null)
  for (const { address, error, wantsTls = false, mode, outstanding } of servers) {
    const name = `ZooKeeper server ${address}`
    if (wantsTls)
      findings.push(
        warning(name, 'is running, but reports its status only to TLS clients', 'give --zk-tls-config-file'),
      )
    else if (error !== null)
      findings.push(problem(name, `is not responding: ${error}`, 'start it, or check its log'))
    else if (mode === null)
      findings.push(
        problem(
          name,
          'is not serving: it has not found a quorum',
          'start more servers of the ensemble, and make sure that they can reach each other on the ports in their server.N lines',
        ),
      )
    else if (outstanding > 100)
      findings.push(
        warning(
          name,
          `has ${outstanding} outstanding requests`,
          'look for a slow disk: each write waits for its fsync',
        ),
      )
  }
  const leaders = answering.filter(({ mode }) => mode === 'leader' || mode === 'standalone')
  if (leaders.length > 1)
    findings.push(
      problem(
        'ensemble',
        `${leaders.map(({ address }) => address).join(' and ')} each lead a separate ensemble`,
        'give all of them the same server.N lines',
      ),
    )
  else if (leaders.length === 0 && answering.some(({ mode }) => mode !== null))
    findings.push(
      warning(
        'ensemble',
        'none of these servers is the leader',
        'list all servers of the ensemble to see its leader',
      ),
    )
  if (findings.length === 0)
    findings.push(
      ok(
        'ensemble',
        servers.length === 1
          ? `${servers[0]!.address} serves`
          : `all ${servers.length} servers are serving; ${leaders[0]!.address} is the leader`,
      ),
    )
  const isAtRisk =
    leaders[0]?.mode === 'leader' &&
    answering.length < servers.length &&
    answering.length * 2 - servers.length <= 1
  if (isAtRisk)
    findings.push(
      warning('quorum', 'the loss of one more server stops the ensemble', 'start the missing ones'),
    )
  return findings
}

/** Maximum gap between a broker's registration timestamp and ZooKeeper's, unless their clocks differ. */
const maxRegistrationGapMs = 5_000

/**
 * Detects clock skew between brokers and ZooKeeper. `registeredMs` is the time that a broker wrote into its
 * registration znode, by the broker's clock. `storedMs` is the time at which ZooKeeper stored that znode, by
 * ZooKeeper's clock.
 */
export function examineClocks(
  brokers: readonly { id: number; registeredMs: number; storedMs: number }[],
): Finding[] {
  const late = brokers
    .map(({ id, registeredMs, storedMs }) => ({ id, differenceMs: registeredMs - storedMs }))
    .filter(({ differenceMs }) => Math.abs(differenceMs) > maxRegistrationGapMs)
  if (late.length === 0) return [ok('clocks', 'brokers and ZooKeeper agree')]
  return late.map(({ id, differenceMs }) =>
    warning(
      `clock of broker ${id}`,
      `was ${Math.round(Math.abs(differenceMs) / 1000)} s ${differenceMs > 0 ? 'ahead of' : 'behind'} ZooKeeper's when it started: retention and timestamps are off by that`,
      'synchronise the clocks of all machines (chrony or systemd-timesyncd)',
    ),
  )
}
