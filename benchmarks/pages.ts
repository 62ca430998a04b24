import { Admin, Cluster } from '@vivarium/kafka-client'
import { type Browser, chromium } from 'playwright-core'
import { startCluster } from './local-cluster.ts'
import type { Options } from './options.ts'
import { type Figure, less, type Row } from './results.ts'
import { inRounds, type Turn } from './rounds.ts'

export const method = `Time from opening an address of the dashboard in a new window of Chromium, with an empty cache, until the page shows its data.
The cluster is that of \`npm start\`, with 10,000 topics of one partition and 2,000 consumer groups. The column beside it is a second
cluster, with 10 topics and 2 groups. The browser and both clusters share the machine.`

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

const sizes = { ours: { topics: 10_000, groups: 2_000 }, 'small cluster': { topics: 10, groups: 2 } }
const topicsPerRequest = 500
const timeoutMs = 180_000

/** Measures each page of the dashboard on a large cluster and on a small one. */
export async function* measure(options: Options): AsyncGenerator<Row> {
  const wanted = Object.entries(pages).filter(([path]) => options.isWanted(path))
  if (wanted.length === 0) return
  await using stack = new AsyncDisposableStack()
  const browser = stack.use(
    await chromium.launch({ executablePath: process.env.CHROMIUM ?? '/usr/bin/chromium' }),
  )
  const turns: Record<string, Turn> = {}
  for (const [side, size] of Object.entries(sizes)) {
    const { bootstrapServers, origin } = await startCluster(stack)
    await using kafka = new Cluster({ bootstrapServers, requestTimeoutMs: timeoutMs, retryForMs: timeoutMs })
    await grow(kafka, size)
    const openAll = async () => {
      const figures: Figure[] = []
      for (const [path, text] of wanted)
        figures.push(less(`\`${path}\``, 'ms', await timeToShow(browser, origin + path, text)))
      return figures
    }
    // The first visits wait until the monitor knows the new topics and groups, and do not count.
    await openAll()
    turns[side] = openAll
  }
  yield* await inRounds(options, turns)
}

async function grow(kafka: Cluster, to: (typeof sizes)['ours']): Promise<void> {
  for (let first = 0; first < to.topics; first += topicsPerRequest) {
    const length = Math.min(topicsPerRequest, to.topics - first)
    const names = Array.from({ length }, (_, index) => `topic-${first + index}`)
    await new Admin(kafka).createTopics(names.map(name => ({ name, partitions: 1, replicationFactor: 1 })))
  }
  for (let group = 0; group < to.groups; group++)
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
