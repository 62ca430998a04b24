import type { Breaches } from './breach.ts'

export const failover: Breaches = {
  'broker/src/extensions/failover/verdicts.ts': [
    {
      right: 'stored?.brokerEpoch !== brokerEpoch ||',
      wrong: 'stored === null ||',
      test: 'broker/test/failover-races.unit.test.ts',
      title: 'a suspicion does not apply to a later',
    },
    {
      right: 'stored?.brokerEpoch === brokerEpoch ?',
      wrong: 'stored ?',
      test: 'broker/test/failover-races.unit.test.ts',
      title: 'a suspicion does not apply to a later',
    },
    {
      right: ' && !isObserverSlow',
      wrong: '',
      test: 'broker/test/failover-races.unit.test.ts',
      title: 'an observer that was paused',
    },
    {
      right: 'minObservers = 2',
      wrong: 'minObservers = 1',
      test: 'broker/test/simulation/fast-failover.unit.test.ts',
      title: 'one observer alone fences nobody',
    },
  ],
  'broker/src/extensions/failover/stored-suspicion.ts': [
    {
      right: 'data, found.stat.version',
      wrong: 'data, -1',
      test: 'broker/test/simulation/fast-failover.unit.test.ts',
      title: 'a refutation and a fencing of the same',
    },
  ],
  'broker/src/extensions/failover/peer-watch.ts': [
    {
      right: ' || Number(registration.czxid) !== brokerEpoch',
      wrong: '',
      test: 'broker/test/failover-races.unit.test.ts',
      title: 'between two of its reads',
    },
    {
      right:
        'const { suspicion, version, replace } = await loadSuspicion(zookeeper, id)\n    const registration = await zookeeper.exists(paths.broker(id))',
      wrong:
        'const registration = await zookeeper.exists(paths.broker(id))\n    const { suspicion, version, replace } = await loadSuspicion(zookeeper, id)',
      test: 'broker/test/failover-races.unit.test.ts',
      title: 'between two of its reads',
    },
    {
      right: 'isRefusal(error as Error) ?',
      wrong: 'true ?',
      test: 'broker/test/failover-races.unit.test.ts',
      title: 'only a refusal raises a suspicion',
    },
    {
      right: 'const nowMs = clock.monotonicMs()',
      wrong: 'const nowMs = clock.wallMs()',
      test: 'broker/test/failover-races.unit.test.ts',
      title: 'does not shorten the grace period',
    },
  ],
  'broker/src/extensions/failover/refutation.ts': [
    {
      right: 'replicas.isolation.fenced()\n        this.#becomeImmune',
      wrong: 'this.#becomeImmune',
      test: 'broker/test/failover-races.unit.test.ts',
      title: 'stops leading and then registers once',
    },
    {
      right: 'this.#running = this.#running',
      wrong: 'this.#running = Promise.resolve()',
      test: 'broker/test/failover-races.unit.test.ts',
      title: 'stops leading and then registers once',
    },
    {
      right: ' || Number(registration.czxid) !== brokerEpoch',
      wrong: '',
      test: 'broker/test/failover-races.unit.test.ts',
      title: 'once another process has taken its id',
    },
    {
      right: 'if (this.#isStalled) {',
      wrong: 'if (false) {',
      test: 'broker/test/simulation/fast-failover.unit.test.ts',
      title: 'a broker with a hung disk reports the disk',
    },
  ],
  'broker/src/replication/acknowledgements.ts': [
    {
      right: 'else if (!needsFollowers) settle',
      wrong: 'else if (true) settle',
      test: 'broker/test/simulation/acks-one.unit.test.ts',
      title: 'a leader that only clients reach',
    },
  ],
  'broker/src/extensions/failover/isolation-watch.ts': [
    {
      right: 'this.#unconfirmedIntervals > maxMissed - intervalsBeforeProbing',
      wrong: 'true',
      test: 'broker/test/failover-races.unit.test.ts',
      title: 'a broker is isolated only while both',
    },
    {
      right: 'silentFor(intervalsBeforeProbing).length',
      wrong: 'live.length',
      test: 'broker/test/failover-races.unit.test.ts',
      title: 'a broker is isolated only while both',
    },
    {
      right: 'if (!this.#isProbing) ',
      wrong: '',
      test: 'broker/test/failover-races.unit.test.ts',
      title: 'a broker is isolated only while both',
    },
    {
      right: 'this.#setIsolatedFrom(isIsolated ? silent : [])',
      wrong: 'if (isIsolated) this.#setIsolatedFrom(silent)',
      test: 'broker/test/failover-races.unit.test.ts',
      title: 'a broker is isolated only while both',
    },
  ],
  'broker/src/controller/leader-election.ts': [
    {
      right: 'context.fenced.has(id)',
      wrong: 'false',
      test: 'broker/test/fenced-brokers.unit.test.ts',
      title: 'no replica replaces a fenced last member',
    },
  ],
}
