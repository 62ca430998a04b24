import { ByteWriter } from '@vivarium/bytes'
import type {
  PrintableRecord,
  Printer,
} from '../src/commands/apache/kafka-console-consumer/record-printer.ts'

/** Returns what a printer of the console consumer writes for a record. */
export function printed(printer: Printer, record: Partial<PrintableRecord>): Buffer {
  const place = { topic: 't', partition: 0, offset: 0, timestampType: 'CreateTime', timestampMs: 0 }
  const output = new ByteWriter()
  printer.print({ ...place, key: null, value: null, headers: [], ...record }, output)
  return output.written()
}
