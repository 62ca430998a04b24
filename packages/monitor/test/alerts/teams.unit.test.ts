import assert from 'node:assert/strict'
import { test } from 'node:test'
import { silentLog } from '@vivarium/platform'
import { World } from '@vivarium/simulator'
import { during } from '../../../test-support/src/simulation/during.ts'
import { parseAlertSettings } from '../../src/alerts/alert-settings.ts'
import { bodyFor, mailFor } from '../../src/alerts/forms.ts'
import { diagnose } from '../../src/alerts/impact.ts'
import { Incidents } from '../../src/alerts/incidents.ts'
import type { Receiver } from '../../src/alerts/receiver.ts'
import { Receivers } from '../../src/alerts/receivers.ts'
import { testRoutes } from '../../src/alerts/test-alert.ts'
import type { MonitorConfig } from '../../src/config.ts'
import type { AlertRecord, BrokersRecord } from '../../src/records.ts'
import { isSilencedBy, matchKey } from '../../src/silencing.ts'
import { alert } from '../alerts.ts'
import { pagesOf } from '../pages.ts'
import { broker } from '../scenes.ts'

const about = (rule: string, labels: Record<string, string> = {}, change: Partial<AlertRecord> = {}) => {
  const fingerprint = [rule, ...Object.values(labels)].join('.')
  const annotations = { summary: fingerprint, advice: '', runbook: '' }
  return alert({
    rule,
    labels: { cluster: 'c', ...labels },
    id: fingerprint,
    fingerprint,
    annotations,
    ...change,
  })
}
const brokerDown = about('BrokerDown', { broker: 'broker-1' })
const underMinIsr = about('UnderMinIsr')
const noOrders = about('NoOrders', { team: 'shop', origin: 'program' })

const settingsOf = (receivers: Record<string, object>) => {
  const list = Object.entries(receivers).map(([host, given]) => ({ url: `http://${host}/`, ...given }))
  return parseAlertSettings(JSON.stringify({ receivers: list }), 'alerts.json')
}

/** Returns a function that evaluates a set of open alerts, and tells what each receiver then gets. */
async function teams(given: Record<string, object>) {
  const world = new World(1)
  const { clock, disk } = world.machine('10.0.0.1').start()
  let posts: Record<string, string[]> = {}
  const post = async ({ url, body }: { url: string; body: string }) => {
    const { alerts, payload, event_action: action } = JSON.parse(body)
    const lineOf = ({ status, annotations }: AlertRecord & { status: string }) =>
      [status, annotations.summary, ...(annotations.consequences?.match(/^\w+/gm) ?? [])].join(' ')
    const { host } = new URL(url)
    posts[host] = [...(posts[host] ?? []), ...(alerts?.map(lineOf) ?? [`${action} ${payload.class}`])]
    return { status: 200, text: '' }
  }
  const receivers = new Receivers(
    '/',
    { clock, disk, log: silentLog, transport: { post } } as never,
    () => false,
  )
  const incidents = new Incidents()
  const use = (list: Record<string, object>) =>
    during(
      world,
      receivers.use(settingsOf(list).receivers as Receiver[], () => incidents.notified),
      'they are in use',
    )
  await use(given)
  const brokers = { partitions: 2, underMinIsr: { count: 1, names: ['shop.orders-0'] } } as BrokersRecord
  const evaluate = async (...open: AlertRecord[]) => {
    posts = {}
    const now = { nowMs: world.nowMs, wallMs: world.nowMs, brokers }
    void receivers.add(incidents.update(open, now, () => false, undefined, receivers.audienceOf))
    await world.pass(1_000)
    return posts
  }
  return Object.assign(evaluate, { use })
}

test('each team gets its own alerts, and the fallback gets the others', async () => {
  const evaluate = await teams({
    shop: { match: { labels: { team: 'sh*' } } },
    data: { match: { name: ['Consumer*', 'GroupEmpty'] } },
    archive: {},
    rest: { fallback: true },
  })
  const stuck = about('ConsumerStuck', { group: 'etl' })
  assert.deepEqual(await evaluate(noOrders, stuck), {
    shop: ['firing NoOrders.shop.program'],
    data: ['firing ConsumerStuck.etl'],
    archive: ['firing NoOrders.shop.program', 'firing ConsumerStuck.etl'],
  })
  assert.deepEqual(Object.keys(await evaluate(noOrders, stuck, brokerDown)), ['archive', 'rest'])
  assert.throws(() => settingsOf({ shop: { match: { team: 'shop' } } }), /receivers\.0\.match .*"team"/)
})

test('a failed broker reaches the fallback, although a team hears of it because of its topic', async () => {
  const evaluate = await teams({ shop: { match: { topic: 'shop.*' } }, rest: { fallback: true } })
  assert.deepEqual(Object.keys(await evaluate(brokerDown, underMinIsr)), ['shop', 'rest'])
})

test('a fallback gets the resolution of an alert that a new receiver has taken over', async () => {
  const evaluate = await teams({ rest: { fallback: true } })
  await evaluate(noOrders)
  await evaluate.use({ rest: { fallback: true }, shop: { match: { name: 'NoOrders' } } })
  assert.deepEqual(await evaluate(noOrders), { shop: ['firing NoOrders.shop.program'] })
  assert.deepEqual((await evaluate()).rest, ['resolved NoOrders.shop.program'])
})

test('a receiver that matches only consequences is paged for the first, and nobody is paged twice', async () => {
  const evaluate = await teams({
    all: {},
    hardware: { match: { name: 'BrokerDown' } },
    writers: { match: { name: ['UnderMinIsr', 'Offline*'] }, form: 'pagerduty', routingKey: 'key' },
  })
  const offline = about('OfflinePartitions')
  assert.deepEqual(await evaluate(brokerDown, underMinIsr), {
    all: ['firing BrokerDown.broker-1 UnderMinIsr'],
    hardware: ['firing BrokerDown.broker-1'],
    writers: ['trigger UnderMinIsr'],
  })
  assert.deepEqual(await evaluate(brokerDown, underMinIsr, offline), {})
  assert.deepEqual(await evaluate(brokerDown, offline), {})
  assert.deepEqual(await evaluate(brokerDown), { writers: ['resolve UnderMinIsr'] })
  assert.deepEqual(Object.keys(await evaluate()), ['all', 'hardware'])
})

test('PagerDuty is paged for the second of two failed brokers, if it matches only that one', async () => {
  const pager = { form: 'pagerduty', routingKey: 'key' }
  const evaluate = await teams({
    all: pager,
    second: { ...pager, match: { labels: { broker: 'broker-2' } } },
  })
  assert.deepEqual(await evaluate(brokerDown, about('BrokerDown', { broker: 'broker-2' })), {
    all: ['trigger BrokerDown'],
    second: ['trigger BrokerDown'],
  })
})

test('the test of the routes names the receivers that an alert would reach', async () => {
  const settings = settingsOf({ shop: { match: { group: 'shop-*' } }, rest: { fallback: true } })
  const { disk } = new World(1).machine('10.0.0.1').start()
  const given = { name: 'GroupEmpty', group: 'shop-mail' }
  assert.deepEqual((await testRoutes({ cluster: 'c' } as MonitorConfig, settings, disk, given)).lines, [
    'The warning alert GroupEmpty would reach 1 of 2 receivers. Nothing was sent.',
    'shop (alertmanager, {"group":["shop-*"]}): reached',
    'rest (alertmanager, fallback): not reached',
  ])
})

test('a silence matches names and labels, but not the topics that a failure affects', () => {
  const silences = (query: string, one: AlertRecord) =>
    isSilencedBy(matchKey([...new URLSearchParams(query)]), one)
  for (const query of ['team=shop', 'name=No*&team=s*', 'team=a&team=shop', 'severity=critical'])
    assert.ok(silences(query, noOrders), query)
  for (const query of ['team=sho', 'name=Yes*&team=shop', 'constructor=*', ''])
    assert.ok(!silences(query, noOrders), query)
  assert.ok(!silences('topic=shop.*', { ...brokerDown, topics: ['shop.orders'] }))
})

test('the labels of a program name no consumer group, and its links stay text', () => {
  const own = about('Unpaid', { group: 'payments', origin: 'program' })
  const groups = { payments: { lagging: ['orders'] } } as never
  const [sent] = new Incidents().update([own], { nowMs: 0, wallMs: 0, groups }, () => false)
  assert.equal(sent!.topics, undefined)
  assert.deepEqual(diagnose(own, [brokerDown], 1).causes, [own])
  const linked = { ...own, annotations: { ...own.annotations, summary: '[Log in](http://evil.example)' } }
  assert.doesNotMatch(JSON.stringify(bodyFor('slack', [linked], '', 0)), /\]\(http/)
})

test('an alert that its program has not renewed is called expired, and one that it has ended is resolved', () => {
  const raised = { name: 'NoOrders', severity: 'critical', summary: 'No order', expiresInSeconds: 5 } as const
  const endOf = (...scenes: Parameters<typeof pagesOf>) =>
    pagesOf([1, { raised: [raised] }], ...scenes).pages.slice(1)
  const expired = endOf([10, {}])
  assert.partialDeepStrictEqual(bodyFor('alertmanager', expired, '', 0), {
    status: 'resolved',
    alerts: [{ annotations: { summary: 'Expired: No order' } }],
  })
  assert.match(mailFor(expired).subject, /^\[EXPIRED\]/)
  for (const form of ['slack', 'teams', 'pagerduty'] as const) {
    const text = JSON.stringify(bodyFor(form, expired, '', 0))
    assert.ok(/Expired/.test(text) && !/Resolved|good/i.test(text), text)
  }
  assert.match(
    mailFor(endOf([1, { raised: [{ ...raised, isResolved: true }] }], [10, {}])).subject,
    /^\[RESOLVED\]/,
  )
})

test('the page about brokers whose loss stops writes names the command that goes on without them', () => {
  const brokers = [broker(0), ...[1, 2].map(id => ({ ...broker(id), isUp: false }))]
  const adviceWith = (count: number) =>
    pagesOf([5, {}], [30, { brokers: { brokers, underMinIsr: { count, names: [] } } }]).first!.advice
  assert.match(adviceWith(3), /vivarium drain .*--reduce-replicas/)
  assert.doesNotMatch(adviceWith(0), /drain/)
})

test('the page about offline partitions names the brokers that they wait for, and the way out', () => {
  const offline = { count: 3, names: [] }
  const adviceWith = (isUp: boolean) =>
    pagesOf([5, {}], [30, { brokers: { brokers: [broker(0), { ...broker(1), isUp }], offline } }]).first!
      .advice
  assert.match(adviceWith(false), /wait for broker-1\..*--election-type unclean --all-topic-partitions/)
  assert.match(adviceWith(true), /mount its volume/)
})

test('a stopped consumer group pages once, although three of its alerts fire', () => {
  const scene = (verdict: 'falling-behind' | 'empty', members: number) => ({
    groups: [{ lag: 50_000, verdict, members }],
  })
  const { story, pages } = pagesOf([100, scene('falling-behind', 1)], [400, scene('empty', 0)])
  assert.deepEqual(story.firing().sort(), ['ConsumerFallingBehind', 'ConsumerLag', 'GroupEmpty'])
  assert.equal(pages.filter(({ isUpdate }) => !isUpdate).length, 1)
})
