import type { MetricsRecord } from '../../records.ts'
import { probeFacts } from '../facts.ts'
import { hasRestarted, isRestarting } from '../presence.ts'
import { harm, onceFiring, outage, remark } from '../relations.ts'
import { type Finding, howOften, type Rule, rule } from '../rule.ts'
import { increase, isServing, isSettled, leaders, serving, type View } from '../view.ts'
import { membersOf, strayMembers } from './memberships.ts'
import { stallOf } from './stalls.ts'

/**
 * The grace period for a server restart. If the monitor collects the log of a Vivarium server, that server
 * gets the grace period only after logging a graceful shutdown. Apache ZooKeeper logs no shutdown, so its
 * servers always get the grace period.
 */
const restartSeconds = 30

const syncAdvice =
  'The follower runs, so do not start it: its log says why it cannot sync. Check that it reaches the quorum and election ports of the leader, and that its server list, TLS and SASL settings agree with the others. If it keeps starting over with a large snapshot, raise initLimit.'

const strayAdvice =
  'Stop the standalone server at once, because it accepts writes that the ensemble never sees. Restore its server.N lines, move its dataDir and dataLogDir aside but keep myid, and start it again. Then restart the applications that were connected to it.'

/** Rules about the ensemble as a whole. */
export const ensembleRules: readonly Rule[] = [
  rule({
    name: 'ServerDown',
    when: 'a ZooKeeper server does not respond to `srvr` within 2 seconds, unless it was shut down gracefully, or first probed without success, less than `restartSeconds` seconds ago',
    severity: 'critical',
    // Three failed probes, so that a restart that takes a second raises no alert.
    forSeconds: 3,
    thresholds: { restartSeconds },
    reports: { failure: 'zookeeper', depth: 10 },
    role: 'down',
    causes: ['disk'],
    impact: remark(
      30,
      onceFiring((verb, { labels }) => `Clients ${verb('cannot', 'could not')} use ${labels.server}`),
    ),
    silencedBy: 'own process',
    advice:
      "Check the server's log, and start it again unless its supervisor does. If the others are up, its data is safe, and it will catch up from them.",
    find: (view, limits) =>
      view.expected
        .filter(server => view.servers[server]?.role === 'down')
        .filter(server => !isRestarting(view, server, limits.restartSeconds))
        .map(server => ({
          labels: { server },
          summary: `${server} does not answer: ${view.servers[server]!.error ?? 'no connection'}`,
          facts: probeFacts(`${server} does not answer`, view.servers[server]!.error),
        })),
  }),
  rule({
    name: 'LeaderChanged',
    when: 'another ZooKeeper server has become the leader, unless the previous leader was restarted gracefully within `restartSeconds` seconds',
    severity: 'warning',
    // Wait a moment, because the log may still show that the previous leader was shut down gracefully.
    forSeconds: 1,
    thresholds: { restartSeconds },
    role: 'failover',
    causes: ['zookeeper'],
    impact: remark(
      35,
      onceFiring(() => `All clients of ZooKeeper had to reconnect`),
    ),
    silencedBy: 'any server',
    advice:
      "The previous leader's log shows the reason. The alert resolves when the ensemble has been complete for five seconds.",
    find: (view, limits) => {
      if (view.leaderChange === null) return []
      const { from, to, ts, ledUntilMs = 0 } = view.leaderChange
      if (isRestarting(view, from, limits.restartSeconds)) return []
      // A restart of the previous leader explains this leader change only if that server has not led again
      // since the restart. So ignore restarts from before the server was last seen as leader.
      const sinceMs = Math.max(ledUntilMs, ts - limits.restartSeconds * 1000)
      if (hasRestarted(view.presence, from, sinceMs)) return []
      return [{ labels: { from, to }, summary: `ZooKeeper leader changed from ${from} to ${to}` }]
    },
  }),
  rule({
    name: 'NoLeader',
    when: 'no server of an ensemble reports the role of leader, or the leader has just lost its majority. Servers that have never been up get `restartSeconds` seconds to start',
    severity: 'critical',
    // An election takes a few seconds when a leader is restarted.
    forSeconds: 10,
    thresholds: { restartSeconds },
    reports: { failure: 'zookeeper', depth: 21 },
    causes: ['zookeeper'],
    impact: outage(60, verb =>
      verb(
        'ZooKeeper has no quorum: its clients fail, and brokers that use it cannot elect leaders',
        'ZooKeeper had no leader, and did not serve its clients',
      ),
    ),
    silencedBy: 'nothing',
    advice:
      'No znode can be written. Brokers that use this ensemble keep serving, but cannot replace a failed partition leader. Start servers until a majority is up.',
    find: (view, limits) => {
      const { presence } = view
      const expected = membersOf(view)
      if (expected.length < 2 || hasLeader(view) || !isComplete(view)) return []
      // The ensemble may be starting together with the monitor.
      if (
        expected.some(
          name => presence.away[name]?.isStarting && isRestarting(view, name, limits.restartSeconds),
        )
      )
        return []
      return [{ summary: 'ZooKeeper has no leader: no znode can be written', value: 0 }]
    },
  }),
  rule({
    name: 'EnsembleStalled',
    when: 'ZooKeeper has a leader, but has committed nothing for 3 seconds while the monitor’s probe, the transaction logs or the queued requests wait',
    severity: 'critical',
    forSeconds: 7,
    reports: { failure: 'stall', depth: 20 },
    causes: ['disk'],
    impact: outage(62, verb => `ZooKeeper ${verb('completes', 'completed')} no write and no new session`),
    silencedBy: 'nothing',
    advice:
      'Check the volumes of the transaction logs (dataLogDir) and the kernel log, and then the network between the servers. Restarting a server does not help while its disk hangs. Writes resume by themselves.',
    // A stall often ends in elections that cannot finish.
    isUnobservable: view => !canCommit(view),
    find: view => {
      const stall = canCommit(view) ? stallOf(view, serving(view)) : null
      if (stall === null) return []
      const cause = stall.text[0]!.toUpperCase() + stall.text.slice(1)
      return [
        {
          summary: `ZooKeeper has committed nothing for ${stall.seconds} s: ${stall.text}`,
          value: stall.seconds,
          facts: { cause },
        },
      ]
    },
  }),
  rule({
    name: 'TwoLeaders',
    when: 'more than one server reports the role of leader; immediately if a member of a serving ensemble serves as a standalone server',
    severity: 'critical',
    forSeconds: 30,
    // A split brain often begins with a restart, whose own notification must not swallow this one.
    causes: [],
    impact: harm(
      44,
      onceFiring(
        verb =>
          `Clients of different ZooKeeper servers ${verb('see', 'saw')} different data, so locks ${verb('do', 'did')} not exclude`,
      ),
    ),
    silencedBy: 'own process',
    advice:
      'The servers belong to different ensembles: compare the server.N lines of their configuration files. While a leader is being replaced, two are normal for a moment.',
    find: view => {
      const all = leaders(view)
      const strays = strayMembers(view)
      if (strays.length > 0) {
        const state = strays.length === 1 ? 'serves as a standalone server' : 'serve as standalone servers'
        const summary = `${strays.join(' and ')} ${state}, apart from the ensemble that ${all[0]} leads`
        return [
          { summary, value: all.length + strays.length, isUrgent: true, notes: { advice: strayAdvice } },
        ]
      }
      if (all.length < 2) return []
      return [{ summary: `${all.join(' and ')} each claim to be the leader`, value: all.length }]
    },
  }),
  rule({
    name: 'QuorumAtRisk',
    when: 'no more servers are serving than the quorum needs, not counting a graceful restart of up to `restartSeconds` seconds',
    severity: 'critical',
    forSeconds: 3,
    thresholds: { restartSeconds },
    reports: { failure: 'zookeeper', depth: 40 },
    isLasting: true,
    causes: ['zookeeper'],
    impact: remark(
      80,
      verb =>
        `ZooKeeper still ${verb('serves', 'served')}, but one more failure ${verb('stops', 'would have stopped')} it`,
    ),
    silencedBy: 'any server',
    advice: 'If one more server fails, all writes stop. Start the missing server.',
    find: (view, limits) => {
      const expected = membersOf(view)
      const up = expected.filter(server => isServing(view.servers[server])).length
      const sinceMs = view.nowMs - limits.restartSeconds * 1000
      // A server that has just started first goes through leader election.
      const isReturning = (server: string) =>
        isRestarting(view, server, limits.restartSeconds) ||
        (!isServing(view.servers[server]) && hasRestarted(view.presence, server, sinceMs))
      const returning = expected.filter(isReturning).length
      const needed = Math.floor(expected.length / 2) + 1
      if (expected.length < 3 || up + returning > needed || !isComplete(view)) return []
      const effect = up < needed ? 'the quorum is lost' : 'one more failure stops all writes'
      // A server that waits for a leader is up, although it does not serve.
      const verb = expected.some(server => view.servers[server]?.role === 'looking') ? 'serve' : 'are up'
      const state = `${up} of ${expected.length} servers ${verb} and ${needed} are needed: ${effect}`
      const running = unsynced(view)
      if (running.length === 0) return [{ summary: state, value: up }]
      const cause = running.map(server => unsyncedInWords(view, server)).join(', and ')
      return [{ summary: `${state}. ${cause}`, value: up, notes: { advice: syncAdvice }, facts: { cause } }]
    },
  }),
  rule({
    name: 'ElectionStorm',
    when: 'a server has taken part in at least `elections` elections within `withinSeconds` seconds',
    severity: 'critical',
    // Restarting every server one after another causes up to three elections.
    thresholds: { elections: 5, withinSeconds: 900 },
    causes: ['zookeeper'],
    impact: remark(
      60,
      onceFiring(
        (verb, { detail }) =>
          `Clients of ${detail || 'ZooKeeper'} ${verb('lose', 'lost')} their connections in each election`,
      ),
    ),
    silencedBy: 'any server',
    advice:
      'Each election stops all writes for a moment. Look for a flapping server, a slow disk, or packet loss.',
    find: (view, { elections, withinSeconds }) => {
      const countOn = (server: string) => increase(view, server, 'cnt_election_time', withinSeconds)
      const [first, second] = view.expected.toSorted((a, b) => countOn(b) - countOn(a))
      if (first === undefined || countOn(first) < elections) return []
      const value = countOn(first)
      const summary = `${value} elections within ${withinSeconds / 60} minutes`
      // A follower that keeps losing its leader counts an election each time, although the others do not.
      const isAlone = second !== undefined && countOn(second) === 0
      return [
        isAlone
          ? { summary: `${first} alone has had ${summary}`, value, notes: { detail: first } }
          : { summary, value },
      ]
    },
  }),
  rule({
    name: 'FollowerBehind',
    when: 'the zxid of a server is more than `transactions` transactions behind the newest',
    severity: 'warning',
    forSeconds: 120,
    thresholds: { transactions: 10_000 },
    causes: ['stall'],
    impact: remark(
      50,
      onceFiring((verb, { labels }) => `Clients of ${labels.server} ${verb('get', 'got')} stale data`),
    ),
    silencedBy: 'own process',
    advice: 'Clients of this server read stale data. Its disk or network is slower than that of the others.',
    find: (view, { transactions }) => {
      const all = servingTogether(view).filter(({ values }) => values.zxid_epoch !== undefined)
      const epoch = Math.max(...all.map(({ values }) => values.zxid_epoch!))
      const current = all.filter(({ values }) => values.zxid_epoch === epoch)
      const newest = Math.max(...current.map(({ values }) => values.zxid_counter!))
      return current.flatMap(({ server, values }) => {
        const value = newest - values.zxid_counter!
        const summary = `${server} is ${value} transactions behind`
        return value > transactions ? { labels: { server }, summary, value } : []
      })
    },
  }),
  rule({
    name: 'FollowerNotSynced',
    when: 'a server runs but has not joined the leader, or all servers respond but the leader reports fewer synced followers than there are',
    severity: 'warning',
    forSeconds: 120,
    causes: ['zookeeper'],
    impact: remark(
      45,
      onceFiring(verb => `ZooKeeper ${verb('tolerates', 'tolerated')} one failure less`),
    ),
    silencedBy: 'own process',
    advice: syncAdvice,
    find: view => {
      const running = unsynced(view)
      if (running.length > 0)
        return running.map(server => ({
          labels: { server },
          summary: unsyncedInWords(view, server),
          value: 1,
        }))
      const leader = serving(view).find(({ role }) => role === 'leader')
      const { synced_followers: synced, quorum_size: voters } = leader?.values ?? {}
      // ServerDown reports a server that does not respond.
      const isAnyDown = view.expected.some(name => view.servers[name]?.role === 'down')
      if (synced === undefined || voters === undefined || synced >= voters - 1 || isAnyDown) return []
      // TwoLeaders reports a member that serves alone.
      if (strayMembers(view).length > 0) return []
      const value = voters - 1 - synced
      const who = value === 1 ? 'A follower is' : `${value} followers are`
      return [{ summary: `${who} not in sync with the leader`, value }]
    },
  }),
  rule({
    name: 'FollowerLeft',
    when: 'a follower has lost its leader at least `times` times within `withinSeconds` seconds, without an election',
    severity: 'warning',
    // Wait before firing, because the leader may turn out to have failed.
    forSeconds: 5,
    thresholds: { times: 1, withinSeconds: 300 },
    causes: ['zookeeper'],
    impact: remark(
      40,
      onceFiring((_, { labels }) => `Clients of ${labels.server} had to reconnect`),
    ),
    silencedBy: 'own process',
    advice:
      'Its clients lost their connections. Check its log for the reason: a slow disk, a long pause, or packet loss. If it keeps happening, raise syncLimit.',
    find: (view, { times, withinSeconds }) => {
      const [leader, ...others] = leaders(view)
      const left = (server: string) => increase(view, server, 'looking_count', withinSeconds)
      // All servers are in the LOOKING state during an election.
      if (leader === undefined || others.length > 0 || left(leader) > 0) return []
      return serving(view)
        .filter(record => record.server !== leader && isSettled(view, record, withinSeconds))
        .map(({ server }) => ({ server, value: left(server) }))
        .filter(({ value }) => value >= times)
        .map(({ server, value }) => {
          const summary = `${server} lost its leader ${howOften(value)} in ${withinSeconds / 60} minutes, though ${leader} remained the leader`
          return { labels: { server }, summary, value }
        })
    },
  }),
  rule({
    name: 'VersionsDiffer',
    when: 'the servers report different versions',
    severity: 'info',
    forSeconds: 3_600,
    causes: [],
    impact: null,
    silencedBy: 'own process',
    advice: 'Normal during a rolling upgrade. Afterwards, it means that a server was missed.',
    find: view => {
      const versions = new Set(servingTogether(view).flatMap(({ version }) => version ?? []))
      if (versions.size < 2) return []
      return [{ summary: `The servers run ${[...versions].sort().join(' and ')}` }]
    },
  }),
  rule({
    name: 'SettingsDiffer',
    when: 'the servers report different values of `tickTime`, or different voters',
    severity: 'warning',
    forSeconds: 900,
    causes: [],
    impact: null,
    silencedBy: 'own process',
    advice:
      'Normal during a rolling configuration change. Afterwards, correct the server that was missed: with different voters, it may elect its own leader; with a different tickTime, it times out too early or too late.',
    find: view => {
      const known = servingTogether(view).flatMap(({ server, settings }) =>
        settings === undefined ? [] : [{ server, ...settings }],
      )
      return [
        ...differing('tickTime', known, ({ tickTime }) => `${tickTime}`),
        ...differing('voters', known, ({ voters }) => voters.join(', ')),
      ]
    },
  }),
]

/**
 * A leader whose followers hang keeps its role until `syncLimit` has passed, which is rarely longer than
 * this.
 */
const stepDownMs = 30_000

/**
 * Whether a server leads and can commit writes. A leader that outlasts the loss of its majority still has its
 * followers: only the monitor cannot reach them.
 */
function hasLeader(view: View): boolean {
  const { servers, presence, nowMs } = view
  const expected = membersOf(view)
  const [leader] = leaders(view)
  if (leader === undefined) return false
  const { settings, values } = servers[leader]!
  const voters = settings?.voters.length ?? values.quorum_size ?? expected.length
  const observers = Math.max(0, expected.length - voters)
  const absences = expected.flatMap(name => presence.away[name] ?? [])
  const hasMajority = absences.length - observers < voters / 2
  return hasMajority || absences.every(({ sinceMs }) => nowMs - sinceMs > stepDownMs)
}

/** The serving members of the ensemble. A standalone server shares neither data nor settings with them. */
function servingTogether(view: View): MetricsRecord[] {
  return serving(view).filter(({ role }) => role !== 'standalone')
}

function canCommit(view: View): boolean {
  return hasLeader(view) || serving(view).some(({ role }) => role === 'standalone')
}

/** Returns the servers that run, but have not joined the leader that the others follow. */
function unsynced(view: View): string[] {
  return hasLeader(view) ? view.expected.filter(server => view.servers[server]?.role === 'looking') : []
}

function unsyncedInWords(view: View, server: string): string {
  const warning = view.syncWarnings[server]
  return `${server} runs, but cannot sync with the leader ${leaders(view)[0]}${warning === undefined ? '' : ` (its log says: ${warning})`}`
}

/** Whether each server has been probed since the start. */
function isComplete(view: View): boolean {
  return view.expected.every(server => view.servers[server] !== undefined)
}

/** Lists which server has which value, if they differ. */
function differing<T extends { server: string }>(
  setting: string,
  servers: readonly T[],
  read: (server: T) => string,
): Finding[] {
  const groups = [...Map.groupBy(servers, read)]
  if (groups.length < 2) return []
  const parts = groups.map(([value, all]) => `${value} on ${all.map(({ server }) => server).join(', ')}`)
  return [{ labels: { setting }, summary: `${setting} differs: ${parts.join('; ')}` }]
}
