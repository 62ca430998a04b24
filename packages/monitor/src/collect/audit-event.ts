import type { AuditRecord, LogRecord } from '../records.ts'

/** Whether an entry belongs to ZooKeeper's audit log. Before 3.8, the logger was named after log4j. */
export function isAuditEntry(record: LogRecord): boolean {
  return /(^|\.)(Slf4j|Log4j)AuditLogger$/.test(record.class)
}

/** Reads the fields of such an entry: `key=value`, separated by tabs. */
export function auditRecordOf({ ts, cluster, message, source }: LogRecord, server: string): AuditRecord {
  const pairs = message.split('\t').map(pair => /^(\w+)=(.*)$/s.exec(pair) ?? [])
  const fields = new Map(pairs.map(([, key, value]) => [key, value]))
  const optional = {
    session: fields.get('session'),
    ip: fields.get('ip'),
    znode: fields.get('znode'),
    znodeType: fields.get('znode_type'),
    acl: fields.get('acl')?.replace(/(digest:[^:]*:)[^:]*/g, '$1x'),
  }
  return {
    ts,
    server,
    cluster,
    user: fields.get('user') ?? '',
    operation: fields.get('operation') ?? '',
    result: fields.get('result') ?? '',
    ...Object.fromEntries(Object.entries(optional).filter(([, value]) => value !== undefined)),
    source,
  }
}
