import { maxIdLength } from '../../api/limits.ts'
import type { RecordView } from '../../api/records.ts'
import { api, ask, useAnswer } from '../client.ts'
import { ContentBlock, ContentLine } from '../components/content.tsx'
import { Dialog, DialogButton, say } from '../components/dialog.tsx'
import { Fact, Problem } from '../components/page.tsx'
import { bytes } from '../format.ts'
import { may } from '../live.ts'
import { href, param } from '../location.ts'
import { ProduceAgain } from './produce-record.tsx'
import { wallTime } from './time-zones.ts'
import { zone } from './view.ts'
import { base64Of, isTruncated, loadRecord } from './whole-record.ts'

const transactions = {
  committed: 'committed',
  aborted: 'aborted: consumers with read_committed never receive this record',
  open: 'open: consumers with read_committed wait until it ends',
}

/** A whole record, and what can be done with it. */
export function RecordDetails({ record: listed, topic }: { record: RecordView; topic: string }) {
  const chosen = (name: string) => (listed.topic === undefined ? param(name) : '')
  const formats = { keyFormat: chosen('keyFormat'), valueFormat: chosen('valueFormat') }
  const { value: whole, error } = useAnswer(JSON.stringify(formats), async () =>
    isTruncated(listed) ? loadRecord(topic, listed, formats) : null,
  )
  const record = whole ?? listed
  const { partition, offset, key, value, headers, ts, size, producerId, isMasked } = record
  const copy = () => {
    const text = value === null ? '' : 'text' in value ? value.text : value.base64
    navigator.clipboard.writeText(text).then(
      () => say(value?.cut === undefined ? 'Copied' : 'Copied the beginning; an export has the whole value'),
      () => say('The browser denied access to the clipboard'),
    )
  }
  const keyText = key !== null && 'text' in key && key.cut === undefined ? key.text : ''
  const isFindable = keyText !== '' && keyText.length <= maxIdLength && !(isMasked && keyText.includes('***'))
  const mayProduce = may('write') && !isMasked
  return (
    <div class="opened">
      <dl class="facts">
        <Fact name="Position">
          {topic}-{partition}, offset {offset}
        </Fact>
        <Fact name="Timestamp">
          {wallTime(ts, zone())}
          {ts < 0 ? '' : `.${String(ts % 1000).padStart(3, '0')} ${zone()}`}
        </Fact>
        <Fact name="Transaction">
          {listed.transaction && `${transactions[listed.transaction]} (producer ID ${producerId})`}
        </Fact>
        <Fact name="Size">{bytes(size)}</Fact>
        <Fact name="Key" isCode>
          <ContentLine content={key} />
        </Fact>
        <Fact name="Key format">{key?.schema ?? key?.format}</Fact>
        <Fact name="Format">{value?.schema ?? value?.format}</Fact>
        {headers.map(([name, content], index) => (
          <Fact key={`${index} ${name}`} name={name} isCode>
            {content !== null && 'text' in content && content.text !== '' ? (
              content.text
            ) : (
              <ContentLine content={content} />
            )}
          </Fact>
        ))}
      </dl>
      <Problem text={error} />
      {value === null ? (
        <p>This record is a tombstone: its value is null.</p>
      ) : (
        <ContentBlock content={value} />
      )}
      <div class="below">
        {value === null ? null : (
          <button type="button" onClick={copy}>
            Copy value
          </button>
        )}
        {!mayProduce ? null : (
          <DialogButton text="Produce again …" dialog={<ProduceAgain topic={topic} record={listed} />} />
        )}
        {!mayProduce || key === null || value === null ? null : (
          <DialogButton
            text="Delete key …"
            class="danger"
            dialog={<DeleteKey topic={topic} record={record} />}
          />
        )}
        {!isFindable ? null : (
          <a
            href={href(['topics', topic], {
              id: keyText,
              ...(formats.keyFormat !== '' && { keyFormat: formats.keyFormat }),
              also: param('also', '*'),
              from: 'oldest',
            })}
          >
            Find this key in other topics
          </a>
        )}
      </div>
    </div>
  )
}

function DeleteKey({ topic, record }: { topic: string; record: RecordView }) {
  return (
    <Dialog
      title="Delete this key?"
      action="Produce tombstone"
      isDangerous
      run={async () => {
        // Compaction compares the stored bytes, within one partition.
        const { key, partition } = await loadRecord(topic, record, { keyFormat: 'raw', valueFormat: '' })
        if (key!.cut !== undefined) throw new Error('The key is too large for the dashboard.')
        const json = { partition, key: base64Of(key!), value: null, encoding: 'base64' } as const
        await ask(
          api.topics[':name'].messages.$post({
            param: { name: topic },
            json: { ...json, withSchema: [], headers: [] },
          }),
        )
        return `Produced a tombstone to ${topic}-${partition}`
      }}
    >
      <p class="mono record-key">
        <ContentLine content={record.key} />
      </p>
      <p>
        This produces a tombstone to {topic}-{record.partition}. Earlier records of the key stay readable
        until compaction or retention removes them.
      </p>
    </Dialog>
  )
}
