import type { Content, Position, RecordView } from '../../api/records.ts'
import { api, ask } from '../client.ts'

/** Loads a record that a list has truncated, or in other formats. */
export function loadRecord(
  topic: string,
  { partition, offset }: Position,
  query: { keyFormat: string; valueFormat: string },
): Promise<RecordView> {
  const param = { name: topic, partition: String(partition), offset: String(offset) }
  return ask(api.topics[':name'].messages[':partition'][':offset'].$get({ param, query }))
}

export function isTruncated({ key, value, headers }: RecordView): boolean {
  return [key, value, ...headers.map(([, content]) => content)].some(part => part?.cut !== undefined)
}

export function base64Of(content: Content): string {
  if ('base64' in content) return content.base64
  return btoa(Array.from(new TextEncoder().encode(content.text), byte => String.fromCharCode(byte)).join(''))
}
