import type { PlantedBug } from '@vivarium/simulator'

const source = 'monitor/src'

/**
 * Bugs to test the simulation itself: `npm run sim -- monitor --planted` inserts each into the real monitor,
 * which once had most of them. If the simulation misses one, it would also miss a real bug of that kind.
 */
export const plantedBugs: Readonly<Record<string, PlantedBug>> = {
  'stops alerting while the brokers refuse its writes': {
    file: `${source}/alerts/alerter.ts`,
    right: 'const transitions = this.#engine.evaluate()',
    wrong: 'const transitions = (health.publishing?.stalledMs ?? 0) > 1_500 ? null : this.#engine.evaluate()',
  },
  'waits for the brokers when it starts': {
    file: `${source}/monitor.ts`,
    right: '    collector.start()\n',
    wrong: '    void parts.publisher.alerts.open().then(() => collector.start())\n',
    also: [
      {
        file: `${source}/publish/publisher.ts`,
        right: 'background(this.alerts.open().then(reported), fail)',
        wrong: '',
      },
    ],
  },
  'takes its time from timestamps in logs': {
    file: `${source}/rules/engine.ts`,
    right: 'view.nowMs = nowMs',
    wrong: 'view.nowMs = Math.max(view.nowMs, nowMs)',
    also: [
      {
        file: `${source}/rules/engine.ts`,
        right: 'const ts = view.nowMs',
        wrong: 'const ts = (view.nowMs = Math.max(view.nowMs, sample.record?.ts ?? 0))',
      },
      {
        file: `${source}/collect/log-files/log-record.ts`,
        right: 'parsed.isZoned ? writtenMs : about.zone.toEpoch(writtenMs)',
        wrong: 'writtenMs',
      },
    ],
  },
  'takes its time from the wall clock': {
    file: `${source}/rule-clock.ts`,
    right: 'Math.round(monotonicMs + this.#offsetMs)',
    wrong: '(this.latestMs = Math.max(this.latestMs ?? 0, this.#clock.wallMs()))',
  },
  'keeps names in plain objects': {
    file: `${source}/rules/dictionary.ts`,
    right: 'Object.create(null)',
    wrong: '{}',
  },
  'takes a crash after a restart for another restart': {
    file: `${source}/rules/presence.ts`,
    right: '  delete stops[name]\n',
    wrong: '',
    also: [
      { file: `${source}/rules/presence.ts`, right: 'if (startMessage.test(message))', wrong: 'if (false)' },
    ],
  },
  'counts transaction markers as lag': {
    file: 'kafka-client/src/admin/group-lag.ts',
    right: 'Math.max(committed, start, next)',
    wrong: 'Math.max(committed, start)',
  },
  'lets a member retry one record for a quarter of an hour': {
    file: `${source}/rules/groups/progress.ts`,
    right: 'Math.max(this.#gaps < knownGaps ? unknownGapMs : 0,',
    wrong: 'Math.max(15 * 60_000,',
  },
  'pages for each consequence': {
    file: `${source}/alerts/causes.ts`,
    right: 'return causes.includes(reports.failure)',
    wrong: 'return false',
  },
  'blames the cluster for the time in which it was suspended': {
    file: `${source}/rule-clock.ts`,
    right: 'monotonicMs - this.#readMs > pauseMs',
    wrong: 'false',
  },
  'resolves its alerts when it restarts': {
    file: `${source}/monitor.ts`,
    right: 'this.#assemble(await this.#load())',
    wrong:
      'this.#assemble(await this.#load().then(saved => saved && { ...saved, engine: { open: {}, view: { ...saved.engine.view, presence: {} } } }))',
  },
  'skips the files that a server began while it could not be reached': {
    file: `${source}/collect/log-files/log-follower.ts`,
    right: 'const [next] = later',
    wrong: 'const next = later.at(-1)',
    also: [
      {
        file: `${source}/collect/log-files/log-follower.ts`,
        right: 'if (!isOpen && own.sizeBytes >= wanted.offset)',
        wrong: 'if (!isOpen && own === current)',
      },
      {
        file: `${source}/collect/log-files/log-follower.ts`,
        right: 'const file = this.#file\n    if (file === null)',
        wrong:
          'const file = this.#file\n    if (file === null || (stat != null && stat.inode !== file.inode && !(await this.#closeFile())))',
      },
    ],
  },
  'misses the last lines of a server that shuts down': {
    file: `${source}/collect/log-files/remote-log.ts`,
    right: 'const batchMs = 20',
    wrong: 'const batchMs = 4_000',
  },
  'lets both monitors of a pair notify': {
    file: `${source}/pair/role.ts`,
    right: 'if (this.isActive && !outranks) {',
    wrong: 'if (!this.isActive) return this.#activate("bug")\n    if (false) {',
  },
  'never takes over from a monitor that has died': {
    file: `${source}/pair/role.ts`,
    right: 'if (!this.hasPeer(nowMs)) return',
    wrong: 'if (!this.hasPeer(nowMs) && this.#peer === null) return',
  },
  'forgets the incidents of the monitor from which it takes over': {
    file: `${source}/alerts/alerter.ts`,
    right: 'this.#incidents = new Incidents(incidents)',
    wrong: '',
  },
  'never resolves what it has sent while the monitors were apart': {
    file: `${source}/alerts/handover.ts`,
    right: '.filter(alert => !isKnown(alert))',
    wrong: '.filter(() => false)',
  },
  'sends its heartbeat while no receiver can be reached': {
    file: `${source}/alerts/notifier.ts`,
    right: 'if (isAnyReachable) this.#heartbeat.beat()',
    wrong: 'this.#heartbeat.beat()',
  },
}
