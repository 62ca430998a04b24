import type { Address, Clock, Network } from '@vivarium/platform'
import { reportIfBug } from '@vivarium/platform/internal/base'
import { fourLetterWord, parseConnectString, type TlsOptions } from '@vivarium/zookeeper-client'
import type { MonitorConfig } from '../../config.ts'
import type { MetricsRecord } from '../../records.ts'
import { CertificateDates } from '../certificate-dates.ts'
import type { LogSources } from '../log-sources.ts'
import type { PageTls } from '../read-page.ts'
import { parseResponses } from './four-letter-words.ts'
import { scrape } from './scraper.ts'
import { SettingsReader } from './server-settings.ts'

const timeoutMs = 2_000

type Server = MonitorConfig['servers'][number]

interface World {
  cluster: string
  clock: Clock
  network: Network
  logs: Pick<LogSources, 'diskOf'>
  tls: (TlsOptions & PageTls) | undefined
}

/**
 * Samples one ZooKeeper server. Between full scrapes, a cheap probe with `srvr` shows whether the server
 * still has the same role.
 */
export class ServerScraper {
  readonly #server: Server
  readonly #address: Address
  readonly #world: World & { timeoutMs: number }
  readonly #certificates: CertificateDates
  readonly #settings: SettingsReader
  #last: { record: MetricsRecord; atMs: number } | null = null

  constructor(server: Server, world: World) {
    this.#server = server
    this.#address = parseConnectString(server.address).hosts[0]!
    this.#world = { ...world, timeoutMs }
    this.#certificates = new CertificateDates(world.clock, world.tls)
    this.#settings = new SettingsReader(world)
  }

  /**
   * Samples the server. A full scrape runs only if `isDue` is set or the server's role has changed. Otherwise
   * the record repeats the previous values, and `isScraped` is false. The disk is read every time, so that
   * the alerts of processes that share a full disk fire in time for one notification.
   */
  async sample(isDue: boolean): Promise<{ record: MetricsRecord; isScraped: boolean }> {
    const probed = isDue ? null : await this.#probe()
    const last = this.#last?.record
    if (probed !== null && probed.role === last?.role)
      return { record: await this.#withDisk({ ...last, ...probed }), isScraped: false }
    const atMs = this.#world.clock.monotonicMs()
    const record = await this.#withDisk(probed ?? (await this.#scrape()))
    this.#last = { record, atMs }
    return { record, isScraped: true }
  }

  /** Probes the server with `srvr`. Returns null if a full scrape is needed instead. */
  async #probe(): Promise<MetricsRecord | null> {
    const { clock } = this.#world
    // A server that does not allow `srvr` reports an error in each record.
    if (this.#last === null || (this.#last.record.role !== 'down' && this.#last.record.error !== undefined))
      return null
    const { record, atMs } = this.#last
    const ts = clock.wallMs()
    const startMs = clock.monotonicMs()
    try {
      const { role, values } = parseResponses({
        srvr: await fourLetterWord(this.#address, 'srvr', this.#world),
        mntr: '',
      })
      if (role !== record.role || values.zxid_epoch !== record.values.zxid_epoch) return null
      if (needsAllMetrics(record.values, values)) return null
      if (record.values.uptime !== undefined) values.uptime = record.values.uptime + startMs - atMs
      return { ...record, ts, values: { ...record.values, ...values } }
    } catch (error) {
      reportIfBug(error)
      const scrapeMs = Math.round(clock.monotonicMs() - startMs)
      const { server, cluster } = record
      return { ts, server, cluster, role: 'down', values: {}, scrapeMs, error: (error as Error).message }
    }
  }

  async #scrape(): Promise<MetricsRecord> {
    const record = await scrape({ name: this.#server.name, address: this.#address }, this.#world)
    if (record.role === 'down') return record
    const [endsMs, settings] = await Promise.all([
      this.#certificates.endOf(this.#address),
      this.#settings.of(this.#address),
    ])
    if (endsMs !== null) record.values.certificate_ends_ms = endsMs
    if (settings !== null) record.settings = settings
    await this.#addDataDisk(record)
    return record
  }

  /** Apache's servers do not report their disks, so the monitor measures those on its own machine, and takes the fuller. */
  async #addDataDisk({ values, settings }: MetricsRecord): Promise<void> {
    const { name, logFile, logAddress } = this.#server
    const isLocal = logFile !== undefined && logAddress === undefined
    if (!isLocal || 'data_disk_total_bytes' in values) return
    const directories = [settings?.dataDir, settings?.dataLogDir].filter(path => path !== undefined)
    const disks = await Promise.all(directories.map(path => this.#world.logs.diskOf(name, path)))
    const [disk] = disks
      .filter(measured => measured !== null)
      .sort((a, b) => a.freeBytes / a.totalBytes - b.freeBytes / b.totalBytes)
    if (disk === undefined) return
    values.data_disk_total_bytes = disk.totalBytes
    values.data_disk_free_bytes = disk.freeBytes
  }

  async #withDisk(record: MetricsRecord): Promise<MetricsRecord> {
    const disk = await this.#world.logs.diskOf(this.#server.name)
    if (disk === null) return record
    if (record.role === 'down') return { ...record, disk }
    return {
      ...record,
      values: { ...record.values, disk_total_bytes: disk.totalBytes, disk_free_bytes: disk.freeBytes },
    }
  }
}

/** Whether `srvr` hints at a stall or at ended sessions, about which `mntr` knows more. */
function needsAllMetrics(scraped: MetricsRecord['values'], probed: MetricsRecord['values']): boolean {
  const isStill = probed.zxid_counter === scraped.zxid_counter
  const mayBeStalled =
    (scraped.txn_log_stall_ms ?? 0) > 1_000 || (isStill && probed.outstanding_requests! > 0)
  return (
    mayBeStalled || scraped.znode_count! - probed.znode_count! > Math.max(2, scraped.ephemerals_count! / 10)
  )
}
