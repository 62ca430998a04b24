import type { Breaches } from './breach.ts'

export const monitor: Breaches = {
  'monitor/src/alerts/alerter.ts': [
    {
      right: 'await saved',
      wrong: '',
      test: 'monitor/test/alerts/alerter.unit.test.ts',
      title: 'waits until it is saved',
    },
    {
      right: 'this.#withinTimeout(this.#events.save())',
      wrong: 'this.#events.save()',
      test: 'monitor/test/alerts/alerter.unit.test.ts',
      title: 'waits until it is saved',
    },
    {
      right: 'this.isFresh && ',
      wrong: '',
      test: 'monitor/test/alerts/alerter.unit.test.ts',
      title: 'the heartbeat stops when no more samples',
    },
    {
      right: '[...(saved?.unsent ?? [])]',
      wrong: "(saved?.unsent ?? []).map(alert => ({ ...alert, id: 'new' }))",
      test: 'monitor/test/alerts/alerter.unit.test.ts',
      title: 'keeps its id after a crash',
    },
    {
      right: 'if (!this.#isActive) return notifier.receivers.deliver()',
      wrong: '',
      test: 'monitor/test/alerts/alerter.unit.test.ts',
      title: 'a standby evaluates no rules',
    },
    {
      right: '!claimed.has(id)',
      wrong: 'true',
      test: 'monitor/test/alerts/alerter.unit.test.ts',
      title: 'a standby evaluates no rules',
    },
  ],
  'monitor/src/alerts/incidents.ts': [
    {
      right: ' && isAtLeastAsSevere(cause, alert)',
      wrong: '',
      test: 'monitor/test/alerts/incidents.unit.test.ts',
      title: 'a warning never suppresses a critical alert',
    },
    {
      right: 'isFatal(alert)) && !isSilenced(alert)',
      wrong: 'isFatal(alert))',
      test: 'monitor/test/alerts/incidents.unit.test.ts',
      title: 'silencing a failure does not suppress',
    },
    {
      right: 'notifications.push(...this.#updates.find(ongoing, alerts, now))',
      wrong: '',
      test: 'monitor/test/alerts/client-impact.unit.test.ts',
      title: 'a worse impact is sent at once',
    },
    {
      right: 'incident.isResolved = true',
      wrong: '',
      test: 'monitor/test/alerts/incidents.unit.test.ts',
      title: 'one notification and one resolution',
    },
    {
      right: 'notifications.push(...incident.sent',
      wrong: 'notifications.unshift(...incident.sent',
      test: 'monitor/test/alerts/incidents.unit.test.ts',
      title: 'is announced before the cause is resolved',
    },
  ],
  'monitor/src/alerts/updates.ts': [
    {
      right: 'if (harm.rank <= rank && harm.partitions',
      wrong: 'if (harm.rank === rank && harm.partitions',
      test: 'monitor/test/alerts/client-impact.unit.test.ts',
      title: 'an impact that flaps slowly',
    },
  ],
  'monitor/src/alerts/outbox.ts': [
    {
      right: 'this.#delivering !== null || ',
      wrong: '',
      test: 'monitor/test/alerts/delivery.unit.test.ts',
      title: 'gets no second request meanwhile',
    },
    {
      right: '      void this.#save()',
      wrong: '      await this.#save()',
      test: 'monitor/test/alerts/delivery.unit.test.ts',
      title: 'delivered while the disk hangs',
    },
    {
      right: 'max, this.#isSilenced)',
      wrong: 'max, () => false)',
      test: 'monitor/test/alerts/notifications.test.ts',
      title: 'resolves during its silence is never sent',
    },
  ],
  'monitor/src/alerts/alert-queue.ts': [
    {
      right: 'this.#entries.length - maxQueued',
      wrong: '0',
      test: 'monitor/test/alerts/delivery.unit.test.ts',
      title: 'a full queue drops warnings',
    },
  ],
  'monitor/src/collect/changes/change-history.ts': [
    {
      right: '.slice(-maxSuspects)',
      wrong: '.filter(({ rank }) => rank === 2).slice(0, 1)',
      test: 'monitor/test/alerts/client-impact.unit.test.ts',
      title: 'hide neither the cause nor its undo',
    },
  ],
  'monitor/src/collect/changes/change-watcher.ts': [
    {
      right: 'this.#quotas ?? quotas',
      wrong: 'this.#quotas ?? []',
      test: 'monitor/test/collect/change-watcher.unit.test.ts',
      title: 'the first reading is only a baseline',
    },
    {
      right: 'this.#round ??= {',
      wrong: 'this.#round = {',
      test: 'monitor/test/collect/change-watcher.unit.test.ts',
      title: 'that hangs is not sent again',
    },
    {
      right: 'admin.describeClientQuotas()',
      wrong: 'admin.describeClientQuotas().catch(() => [])',
      test: 'monitor/test/collect/change-watcher.unit.test.ts',
      title: 'which a failed reading keeps',
    },
  ],
  'monitor/src/pair/role.ts': [
    {
      right: 'own.id > peer.id',
      wrong: 'true',
      test: 'monitor/test/pair-role.unit.test.ts',
      title: 'exactly one stays active',
    },
    {
      right: 'if (!wasPaused) return false',
      wrong: 'return false',
      test: 'monitor/test/pair-role.unit.test.ts',
      title: 'resumes on standby',
    },
    {
      right: '!this.hasPeer(nowMs)',
      wrong: 'this.#peer === null',
      test: 'monitor/test/pair-role.unit.test.ts',
      title: 'when its peer falls silent',
    },
  ],
  'monitor/src/rules/engine.ts': [
    {
      right: 'applyMetrics(view, { ...sample.record, ts })',
      wrong: 'applyMetrics(view, sample.record)',
      test: 'monitor/test/rules/rules.unit.test.ts',
      title: 'no timestamp in a sample affects',
    },
    {
      right: 'sinceOf(alert) + pauseMs',
      wrong: 'sinceOf(alert)',
      test: 'monitor/test/rules/rules.unit.test.ts',
      title: 'a pending alert does not age',
    },
    {
      right: '!isWarm && ',
      wrong: 'false && ',
      test: 'monitor/test/rules/rules.unit.test.ts',
      title: 'a pending alert does not age',
    },
    {
      right: ' || isUnobservable(view, alert)',
      wrong: '',
      test: 'monitor/test/alerts/alert-lifecycle.unit.test.ts',
      title: 'is down and cannot be observed',
    },
  ],
  'monitor/src/rules/groups/group-losses.ts': [
    {
      right: 'Math.max(before.settled, next)',
      wrong: 'next',
      test: 'monitor/test/rules/group-losses.unit.test.ts',
      title: 'had not read is counted once',
    },
    {
      right: 'unreadBetween(now, position, before.start)',
      wrong: 'unreadBetween(now, position, start)',
      test: 'monitor/test/rules/group-losses.unit.test.ts',
      title: 'is no loss before a second sample',
    },
    {
      right: 'hasMembers || this.#hadMembers',
      wrong: 'true',
      test: 'monitor/test/rules/group-losses.unit.test.ts',
      title: 'late commits and abandoned groups',
    },
  ],
  'monitor/src/rules/presence.ts': [
    {
      right: 'return nowMs - absence.sinceMs < graceMs',
      wrong: 'return true',
      test: 'monitor/test/rules/rules.unit.test.ts',
      title: 'does not return from its restart is down',
    },
    {
      right: 'delete stops[name]',
      wrong: '',
      test: 'monitor/test/rules/rules.unit.test.ts',
      title: 'a logged shutdown excuses one downtime',
    },
    {
      right: 'isAlone ? seconds',
      wrong: 'true ? seconds',
      test: 'monitor/test/rules/rules.unit.test.ts',
      title: 'unless a second broker is down',
    },
    {
      right: 'if (absence.isUnseen || isOnlyUnreachable(absence))',
      wrong: 'if (absence.isUnseen)',
      test: 'monitor/test/collect/stale-addresses.unit.test.ts',
      title: 'before the monitor can reach the previous broker',
    },
    {
      right: ' && !isBrokerListOutdated(record)',
      wrong: '',
      test: 'monitor/test/collect/stale-addresses.unit.test.ts',
      title: 'a registration gives no longer grace period',
    },
  ],
}
