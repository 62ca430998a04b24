import { templateOf } from '../../parse/templates.ts'
import type { AuditRecord, LogRecord } from '../../records.ts'

/** Whether an entry belongs to ZooKeeper's audit log. Before 3.8, the logger was named after log4j. */
export function isAuditEntry(record: LogRecord): boolean {
  // Compare only the end of the class name, which may have a package prefix such as Logback's `o.a.z.a.`.
  return record.class.endsWith('Slf4jAuditLogger') || record.class.endsWith('Log4jAuditLogger')
}

/**
 * Replaces the password hashes in an audit entry's ACL with `x`, as `getAcl` does for clients that may not
 * see the hashes.
 */
export function withoutHashes(record: LogRecord): LogRecord {
  const message = record.message.replace(/(?<=\tacl=)[^\t]*/, acl =>
    acl.replace(/(digest:[^:]*:)[^:]*/g, '$1x'),
  )
  return message === record.message ? record : { ...record, message, ...templateOf(message) }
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
    acl: fields.get('acl'),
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
