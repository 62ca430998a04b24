import { jsonIn } from './log-line.ts'

/** Reads the records that log shippers write to Kafka. Pure. */

/** One or several lines of a log, and where the shipper says they come from. */
export interface ShippedText {
  text: string
  /** Names and addresses of the machine or pod. */
  hosts: string[]
  /** Paths of files, and names of systemd units and containers. */
  sources: string[]
}

type Fields = Record<string, unknown>

/** The fields of Filebeat, Vector, Fluent Bit and OpenTelemetry. A name with dots may also be nested. */
const fields = {
  text: ['message', 'log', 'MESSAGE'],
  hosts: [
    ...['kubernetes.pod.name', 'kubernetes.pod_name', 'k8s.pod.name'],
    ...['host.name', 'host.hostname', 'host', 'hostname', '_HOSTNAME'],
  ],
  sources: [
    ...['log.file.path', 'log.file.name', 'file', 'path'],
    ...['systemd.unit', '_SYSTEMD_UNIT'],
    ...['container.name', 'container_name', 'kubernetes.container.name', 'kubernetes.container_name'],
    'k8s.container.name',
  ],
}

/** The value may be a shipper's JSON, or the bare line. Returns a problem for a value that is neither. */
export function textsIn(value: Buffer): ShippedText[] | { problem: string } {
  // The tag of `resource_logs`, in the default encoding of the OpenTelemetry Collector.
  if (value[0] === 0x0a && value.includes(0x12))
    return { problem: 'its records are binary; in the OpenTelemetry Collector, set `encoding: otlp_json`' }
  const raw = value.toString()
  const json = raw.startsWith('{') ? jsonIn(raw) : {}
  if (Array.isArray(json.resourceLogs)) return json.resourceLogs.flatMap(openTelemetryTexts)
  // A server's own JSON layout has a `message`, too, but beside its level.
  const [text = raw] = 'level' in json || 'log.level' in json ? [] : stringsAt(json, fields.text)
  return [described(text, json)]
}

function openTelemetryTexts(resourceLogs: unknown): ShippedText[] {
  const resource = attributesIn(at(resourceLogs, 'resource.attributes'))
  return listAt(resourceLogs, 'scopeLogs')
    .flatMap(scope => listAt(scope, 'logRecords'))
    .flatMap(record => {
      // The journald receiver sends all fields of an entry as the body.
      const all = {
        ...resource,
        ...attributesIn(at(record, 'attributes')),
        ...attributesIn(at(record, 'body.kvlistValue.values')),
      }
      const text = at(record, 'body.stringValue') ?? all.MESSAGE
      return typeof text === 'string' ? described(text, all) : []
    })
}

function described(text: string, json: Fields): ShippedText {
  return { text, hosts: stringsAt(json, fields.hosts), sources: stringsAt(json, fields.sources) }
}

function attributesIn(list: unknown): Fields {
  if (!Array.isArray(list)) return {}
  return Object.fromEntries(list.map(attribute => [at(attribute, 'key'), at(attribute, 'value.stringValue')]))
}

function stringsAt(json: Fields, names: readonly string[]): string[] {
  return names.map(name => at(json, name)).filter(value => typeof value === 'string')
}

function listAt(json: unknown, name: string): unknown[] {
  const list = at(json, name)
  return Array.isArray(list) ? list : []
}

function at(json: unknown, name: string): unknown {
  const child = (parent: unknown, key: string) => (parent as Fields | null | undefined)?.[key]
  return child(json, name) ?? name.split('.').reduce(child, json)
}
