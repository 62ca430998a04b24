import type { GroupDetails, GroupMemberView, GroupPartition } from '../../../api/groups.ts'
import type { PastGroup } from '../../../api/history.ts'
import { alertsOf, lagRules } from '../../chart-marks.ts'
import { type Asked, api, ask, useAnswer } from '../../client.ts'
import { DialogButton } from '../../components/dialog.tsx'
import { EventStrip } from '../../components/event-strip.tsx'
import { catchUpOf, LagTrend, StatusBadge, timeLagOf } from '../../components/group-status.tsx'
import { Lines } from '../../components/lines.tsx'
import { LongName, ShortenedName } from '../../components/long-name.tsx'
import { OffsetsNote } from '../../components/offsets-note.tsx'
import { Empty, Figures, PageHead, Problem, RequestState, Scroll } from '../../components/page.tsx'
import { Table } from '../../components/table.tsx'
import { count, countAtLeast, rate, span } from '../../format.ts'
import {
  isPartial,
  oldestOf,
  readBy,
  reasonsOf,
  slowestMember,
  stalledPartitions,
  subscribedOf,
  sumOf,
} from '../../group-reasons.ts'
import { lagLines } from '../../lag-lines.ts'
import { may, me, nowMs } from '../../live.ts'
import { href } from '../../location.ts'
import { range } from '../../range.ts'
import { DeleteGroup, DeleteOffsets, ResetOffsets } from './group-dialogs.tsx'
import { Jobs } from './group-jobs.tsx'
import { NextRecord, recordHref, SkipRecord } from './next-record.tsx'

const pastEveryMs = 30_000

/** One consumer group: its committed offset and its consumer in each partition. */
export function Group({ id }: { id: string }) {
  const {
    value: group,
    error,
    isMissing,
  } = useAnswer(id, () => ask(api.groups[':id'].$get({ param: { id } })), 3_000)
  return (
    <>
      <PageHead
        title={id || '(empty id)'}
        crumbs={[{ text: 'Consumer groups', href: '/groups' }]}
        about={
          group === null ? undefined : (
            <StatusBadge look={group.look} isOld={subscribedOf(group).some(({ end }) => end === null)} />
          )
        }
      >
        {!may('write') || group === null ? null : (
          <>
            <DialogButton text="Reset offsets …" dialog={<ResetOffsets group={group} />} />
            <DialogButton
              needs="administer"
              text="Delete …"
              class="danger"
              dialog={<DeleteGroup group={group} />}
            />
          </>
        )}
      </PageHead>
      {isMissing ? (
        <Empty>
          <p>
            There is no such group. It may have been deleted, or its offsets have expired.{' '}
            <a href="/groups">See all groups</a>
          </p>
        </Empty>
      ) : (
        <RequestState value={group} error={error} />
      )}
      {group === null ? null : <Unsubscribed group={group} />}
      {group === null ? null : <Reasons group={group} />}
      {group === null ? null : <Details group={group} />}
    </>
  )
}

function Unsubscribed({ group: { id, look, partitions } }: { group: GroupDetails }) {
  const topics = look?.unsubscribed?.filter(name => partitions.some(({ topic }) => topic === name)) ?? []
  return topics.map(topic => (
    <p key={topic} class="banner">
      <span>
        The group no longer subscribes to <a href={href(['topics', topic])}>{topic}</a>. Its offsets there do
        not count as lag.
      </span>
      <DialogButton
        needs="write"
        text="Delete these offsets …"
        dialog={<DeleteOffsets id={id} topic={topic} />}
      />
    </p>
  ))
}

/** Fetches a group's samples for the selected time range, which defaults to the last hour. */
export function useGroupHistory(id: string): Asked<PastGroup> {
  const chosen = range.value
  return useAnswer(
    `past ${id} ${chosen?.key}`,
    () => ask(api.history.groups[':id'].$get({ param: { id }, query: chosen?.bounds() ?? lastHour() })),
    chosen?.everyMs ?? pastEveryMs,
  )
}

/** Explains the lag, and shows its history. */
function Reasons({ group }: { group: GroupDetails }) {
  const chosen = range.value
  const history = useGroupHistory(group.id)
  const subscribed = subscribedOf(group)
  const lag = sumOf(subscribed)
  // The monitor's sample is some seconds older than the partitions, so both figures come from the partitions.
  const oldestMs = lag === 0 && !isPartial(subscribed) ? nowMs.value : oldestOf(subscribed)
  const { look } = group
  return (
    <>
      <Figures
        figures={{
          [group.isQueue ? 'Unfinished jobs' : 'Lag']: countAtLeast(lag, isPartial(subscribed)),
          'Time lag': oldestMs !== null ? span(nowMs.value - oldestMs) : lag === 0 ? '–' : timeLagOf(look),
          Trend: <LagTrend look={look} />,
          'Catches up': catchUpOf(look),
          Members: count(group.members.length),
        }}
      />
      {me.value.topics === undefined ? null : (
        <p class="footnote">
          The lag and the partitions are those of your topics. The status, the trend and the charts also cover
          any other topic that the group reads.
        </p>
      )}
      <ul class="plain">
        {reasonsOf(group, nowMs.value).map(reason => (
          <li key={reason} class="long-name">
            {reason}
          </li>
        ))}
      </ul>
      {stalledPartitions(group).map(position => (
        <NextRecord key={`${position.topic}-${position.partition}`} group={group} position={position} />
      ))}
      {group.isQueue ? <Jobs group={group} /> : null}
      <h2>{chosen?.text ?? 'Last hour'}</h2>
      <EventStrip subject={group.id} liveMs={3_600_000} />
      <GroupCharts id={group.id} {...history} />
    </>
  )
}

export function GroupCharts({ id, value: past, error }: Asked<PastGroup> & { id: string }) {
  const bounds = range.value?.bounds() ?? lastHour()
  const points = past?.points ?? []
  const seconds = points.map(({ ts }) => ts / 1000)
  const lags = lagLines(
    'lag',
    points.map(({ lag }) => lag),
    points.map(({ unknownLag }) => unknownLag),
  )
  const shown = [Number(bounds.from) / 1000, Number(bounds.to) / 1000] as const
  return (
    <>
      <Problem text={error} />
      {past !== null && points.length === 0 ? (
        <p class="soft">The monitor has no samples of the group from that time.</p>
      ) : (
        <div class="charts">
          <Lines
            title="Records produced and consumed"
            names={['produced', 'consumed']}
            data={
              past && [
                seconds,
                points.map(({ writtenPerSecond }) => writtenPerSecond),
                points.map(({ readPerSecond }) => readPerSecond),
              ]
            }
            format={rate}
            bounds={shown}
          />
          <Lines
            title="Lag"
            names={Object.keys(lags)}
            data={past && [seconds, ...Object.values(lags).map(line => [...line])]}
            format={count}
            concerns={alertsOf(lagRules, id)}
            bounds={shown}
          />
        </div>
      )}
    </>
  )
}

function lastHour(): { from: string; to: string } {
  const now = Math.ceil(Date.now() / pastEveryMs) * pastEveryMs
  return { from: String(now - 3_600_000), to: String(now) }
}

function oldestJobIn({ queue }: GroupDetails, { topic, partition, committed, lag }: GroupPartition): string {
  const job = queue?.oldest.find(oldest => oldest.topic === topic && oldest.partition === partition)
  if (job === undefined) return lag === 0 ? 'none' : count(committed)
  return `${count(job.offset)} (${count(job.deliveries)} ${job.deliveries === 1 ? 'delivery' : 'deliveries'})`
}

function Details({ group }: { group: GroupDetails }) {
  const most = Math.max(1, ...group.partitions.map(partition => partition.lag ?? 0))
  const slowest = slowestMember(group)
  const clientOf = ({ id, clientId }: GroupMemberView) => (
    <>
      <LongName name={clientId} />
      {slowest?.id === id && group.members.length > 1 ? <span class="soft"> slowest</span> : null}
    </>
  )
  const maySkip = may('write') && !group.isQueue
  return (
    <>
      <h2>Partitions</h2>
      {group.partitions.length === 0 ? (
        <Empty text={`The group has no ${group.isQueue ? 'start' : 'committed'} offsets yet.`} />
      ) : (
        <Scroll label="Partitions">
          <table>
            <thead>
              <tr>
                <th>Partition</th>
                <th class="wide">Consumer</th>
                <th class="number">{group.isQueue ? 'Oldest unfinished job' : 'Committed offset'}</th>
                <th class="number wide">Log end offset</th>
                <th class="number">{group.isQueue ? 'Unfinished jobs' : 'Lag'}</th>
                <th class="number wide">{group.isQueue ? 'Age of the oldest' : 'Time lag'}</th>
                <th class="bar-column wide">Share</th>
                {maySkip ? (
                  <th>
                    <span class="hidden">Actions</span>
                  </th>
                ) : null}
              </tr>
            </thead>
            <tbody>
              {group.partitions.map(position => {
                const { topic, partition, committed, end, reader, oldestMs, lag, unknown } = position
                return (
                  <tr key={`${topic}-${partition}`}>
                    <th scope="row">
                      <a
                        href={
                          lag
                            ? recordHref(position, position.position!)
                            : href(['topics', topic], { partition: String(partition) })
                        }
                      >
                        <LongName name={`${topic}-${partition}`} />
                      </a>
                    </th>
                    <td class="wide">
                      {reader !== null ? (
                        <ShortenedName name={reader} />
                      ) : (
                        <span class="soft">
                          {group.look?.unsubscribed?.includes(topic) ? 'not subscribed' : 'none'}
                        </span>
                      )}
                    </td>
                    <td class="number">{group.isQueue ? oldestJobIn(group, position) : count(committed)}</td>
                    <td class="number wide">{count(end)}</td>
                    <td class="number">{countAtLeast(lag, unknown !== 0)}</td>
                    <td class="number wide">{oldestMs === null ? '–' : span(nowMs.value - oldestMs)}</td>
                    <td class="wide">
                      <div class="bar" style={{ width: `${((lag ?? 0) / most) * 100}%` }} />
                    </td>
                    {!maySkip ? null : (
                      <td class="number">
                        {!lag || committed === null ? null : (
                          <DialogButton
                            text="Skip …"
                            class="quiet"
                            aria-label={`Skip the next record of ${topic}-${partition}`}
                            dialog={<SkipRecord group={group} position={position} />}
                          />
                        )}
                      </td>
                    )}
                  </tr>
                )
              })}
            </tbody>
          </table>
        </Scroll>
      )}
      {group.isQueue || sumOf(group.partitions) === 0 ? null : (
        <OffsetsNote subject="From the next unread record on, lag is" />
      )}
      <h2>Members</h2>
      {group.members.length === 0 ? (
        <p class="soft">None. Records wait until a consumer of this group starts.</p>
      ) : (
        <Table
          label="Members"
          rows={group.members}
          keyOf={row => row.id}
          tooltipOf={row => row.id}
          columns={[
            ['Client', clientOf],
            ['Host', row => row.host, 'mono wide'],
            [
              'Lag',
              row =>
                countAtLeast(sumOf(readBy(group, row.partitions)), isPartial(readBy(group, row.partitions))),
              'number',
            ],
            [
              'Partitions',
              row =>
                row.partitions.length > 0 ? (
                  <LongName name={row.partitions.join(', ')} />
                ) : (
                  <span class="soft">none</span>
                ),
            ],
          ]}
        />
      )}
    </>
  )
}
