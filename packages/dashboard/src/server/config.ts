import { checkCluster, watchedSettings, withSection } from '@vivarium/monitor/internal/settings'
import { readSettings } from '@vivarium/monitor/settings'
import type { Disk } from '@vivarium/platform'
import { z } from 'zod'

const serverDirectories = z.strictObject({
  dataDir: z.string().min(1),
  dataLogDir: z.string().min(1).optional(),
})

const schema = z.strictObject({
  ...watchedSettings,
  host: z.string().default('127.0.0.1'),
  port: z.number().int().min(0).max(65535).default(8080),
  /** URL at which users open the dashboard, if a reverse proxy is in front of it. May have a path. */
  publicUrl: z
    .url({ protocol: /^https?$/, error: 'is not an http or https URL' })
    .regex(
      /^https?:\/\/[^/?#@]+(?!\/(api|assets)(\/|$))(\/[\w.~-]+)*\/?$/,
      'must be like https://example.org/kafka, with a path that does not begin with /api or /assets',
    )
    .optional(),
  /**
   * URL at which the monitor serves its status (`http` in monitor.json), so that alerts, logs, charts and
   * silences work while the brokers are down.
   */
  monitor: z.url({ protocol: /^https?$/, error: 'is not an http or https URL' }).optional(),
  /**
   * The value of `http.token` in monitor.json. A monitor on another machine requires this token, unless it
   * authenticates clients by certificate.
   */
  monitorToken: z
    .string()
    .regex(/^[\x20-\x7e]+$/, 'must be printable ASCII')
    .optional(),
  /** The brokers' `super.users` setting, for the Access page. The brokers themselves do not reveal it. */
  superUsers: z.array(z.string().regex(/^[^:]+:./, 'is written like User:anna')).optional(),
  /** Marks every page, so that nobody mistakes the cluster for a test cluster. */
  production: z.boolean().optional(),
  /** The dashboards of other clusters, for the cluster switcher. */
  otherClusters: z
    .array(
      z.strictObject({
        name: z.string().min(1),
        url: z.url({ protocol: /^https?$/, error: 'is not an http or https URL' }),
        production: z.boolean().optional(),
      }),
    )
    .max(100)
    .optional(),
  /**
   * The command that the incident page suggests for starting a failed server or broker. `{name}` is replaced
   * by the process name. The dashboard only displays the command and never runs it.
   */
  restartCommand: z.string().min(1).max(5_000).optional(),
  /** Refuses all requests that change something. */
  readOnly: z.boolean().default(false),
  /** Exempts silences and acknowledgements from `readOnly`. */
  allowsSilences: z.boolean().optional(),
  /**
   * The dashboard's TLS certificate and key, as PEM strings or files. Without them, connections are not
   * encrypted.
   */
  tls: z.strictObject({ certificate: z.string(), key: z.string() }).optional(),
  /**
   * Whether the page asks for its token. Default: if other machines can reach `host` or `publicUrl`, or if the
   * dashboard has credentials.
   */
  asksForToken: z.boolean().optional(),
  /** File that holds the token. Created if missing. Default: `dashboard-token` in the working directory. */
  tokenFile: z.string().optional(),
  /**
   * The file that lists the dashboard's users and their permissions. If it is set, users log in by name and
   * do not need the token.
   */
  peopleFile: z.string().optional(),
  /** File for the audit log, which the topic `dashboard-audit` holds, too. Needs `peopleFile` or the token. */
  auditFile: z.string().optional(),
  /**
   * Directory with `.proto` files, and with a `formats.json` that says how the keys and values of topics are
   * encoded.
   */
  formatsDirectory: z.string().optional(),
  /**
   * The directories of a ZooKeeper server, from whose transaction logs the history of znodes is read. Of a list of
   * servers, the one with the most complete logs is read.
   */
  znodeHistory: z.union([serverDirectories, z.array(serverDirectories).min(1)]).optional(),
})

/** Settings of a dashboard: the cluster it shows, and its own address. */
export type DashboardConfig = z.infer<typeof schema>

/** Reads `dashboard.json`. Rejects with ConfigError naming file, key, problem and fix. */
export function readConfig(disk: Disk, path: string): Promise<DashboardConfig> {
  return readSettings(
    disk,
    path,
    withSection('forDashboard', schema.check(checkCluster)),
    'docs/guides/monitor-setup.md',
  )
}
