import { Admin, Cluster } from '@vivarium/kafka-client'
import { type Browser, chromium } from 'playwright-core'
import { startCluster } from './local-cluster.ts'
import { type Figure, type Figures, less, type Options } from './results.ts'

export const method = `Time from opening an address of the dashboard in a new window of Chromium, with an empty cache, until the page shows its data.
The cluster is that of \`npm start\`, with 10,000 topics of one partition and 2,000 consumer groups. The column beside it is the same
cluster before, with 10 topics and 2 groups. Browser and cluster share the machine.`

/** Each address, and a text that the page shows once it has its data. */
const pages: Readonly<Record<string, string>> = {
  '/': 'All 3 brokers are up',
  '/brokers': 'up, controller',
  '/brokers/broker-1': 'Disks',
  '/brokers/broker-1/metrics': 'all replicas',
  '/brokers/broker-1/settings': 'log.retention.ms',
  '/brokers/moves': 'Brokers before and after',
  '/topics': 'topic-1',
  '/topics?search=topic-7': 'topic-7',
  '/topics?view=remarks': 'it is empty',
  '/topics/topic-1/metrics': 'saw no traffic',
  '/topics/topic-1/producers': 'No producer has written',
  '/topics/topic-1/partitions': 'in sync',
  '/topics/topic-1/groups': 'group-1',
  '/groups': 'group-1',
  '/groups/group-1': 'topic-1-0',
  '/flow': 'group-1',
  '/access': 'Everybody may do everything',
  '/zookeeper': 'leads',
  '/zookeeper/tree?path=/brokers/topics': 'topic-1',
  '/logs': 'entries since',
  '/alerts': 'History',
}

const sizes = { 'small cluster': { topics: 10, groups: 2 }, ours: { topics: 10_000, groups: 2_000 } }
const topicsPerRequest = 500
const timeoutMs = 180_000

/** Measures each page of the dashboard on a small cluster, lets the cluster grow, and measures again. */
export async function measure({ rounds }: Options): Promise<Figures> {
  await using stack = new AsyncDisposableStack()
  const { bootstrapServers, origin } = await startCluster(stack)
  const kafka = stack.use(
    new Cluster({ bootstrapServers, requestTimeoutMs: timeoutMs, retryForMs: timeoutMs }),
  )
  const browser = stack.use(
    await chromium.launch({ executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium' }),
  )
  const figures: Record<string, Figure[]> = { ours: [], 'small cluster': [] }
  let before = { topics: 0, groups: 0 }
  for (const [side, size] of Object.entries(sizes)) {
    await grow(kafka, before, size)
    before = size
    // The first round waits until the monitor knows the new topics and groups, and does not count.
    for (let round = 0; round <= rounds; round++)
      for (const [path, text] of Object.entries(pages)) {
        const ms = await timeToShow(browser, origin + path, text)
        if (round > 0) figures[side]!.push(less(`\`${path}\``, 'ms', ms))
      }
  }
  return figures
}

type Size = (typeof sizes)['ours']

async function grow(kafka: Cluster, from: Size, to: Size): Promise<void> {
  for (let first = from.topics; first < to.topics; first += topicsPerRequest) {
    const length = Math.min(topicsPerRequest, to.topics - first)
    const names = Array.from({ length }, (_, index) => `topic-${first + index}`)
    await new Admin(kafka).createTopics(names.map(name => ({ name, partitions: 1, replicationFactor: 1 })))
  }
  for (let group = from.groups; group < to.groups; group++)
    await new Admin(kafka).alterConsumerGroupOffsets(`group-${group}`, [
      { topic: `topic-${group}`, partition: 0, offset: 0 },
    ])
}

async function timeToShow(browser: Browser, address: string, text: string): Promise<number> {
  await using page = await browser.newPage({ bypassCSP: true })
  await page.goto(address, { waitUntil: 'commit' })
  // The page's own clock begins with the navigation.
  const isShown = `document.querySelector('main')?.textContent.includes(${JSON.stringify(text)}) && performance.now()`
  const shown = await page.waitForFunction(isShown, undefined, { timeout: timeoutMs })
  return (await shown.jsonValue()) as number
}
