import { acknowledgedPrefix, episodeOf, plainSummary, subjectsOf } from '@vivarium/monitor/internal'
import {
  failedIn,
  isSilencedBy,
  leftOutBy,
  maintenanceKey,
  notifiedDespite,
  pairsIn,
  underMaintenance,
} from '@vivarium/monitor/silencing'
import { useState } from 'preact/hooks'
import {
  type AlertEntry,
  consequencesOf,
  entriesOf,
  remindingOn,
  worstFirst,
} from '../../api/alert-entries.ts'
import type { Brief } from '../../api/live.ts'
import { isAlertInScope, isRestricted } from '../../api/users.ts'
import { api, ask, failureOf } from '../client.ts'
import { AlertHistory, logOf, useAlertChanges } from '../components/alert-history.tsx'
import { Dialog, DialogButton, say } from '../components/dialog.tsx'
import { SelectField, TextField } from '../components/inputs.tsx'
import { Mark, Marked } from '../components/mark.tsx'
import { PageHead, Problem } from '../components/page.tsx'
import { count, counted, dateTime, span } from '../format.ts'
import {
  acknowledgementOf,
  firing,
  freshness,
  live,
  maySilence,
  me,
  nowMs,
  processNames,
  seesLogs,
  silenceOf,
  unlistedLike,
} from '../live.ts'
import { href } from '../location.ts'

type Alert = Brief['alerts'][number]

/** Alerts of one rule that are listed one by one. */
const shownAlike = 5
/** The durations offered for a silence, in minutes, with their labels. */
const durations = [
  ['30', '30 minutes'],
  ['60', '1 hour'],
  ['120', '2 hours'],
  ['480', '8 hours'],
  ['1440', '1 day'],
  ['10080', '1 week'],
] as const

const severityStates = { critical: 'bad', warning: 'warn', info: 'unknown' } as const
export const stateOf = (alert: Alert) => severityStates[alert.severity]

export function Alerts() {
  const entries = entriesOf(firing.value.filter(({ severity }) => severity !== 'info'))
  const notices = entriesOf(firing.value.filter(({ severity }) => severity === 'info'))
  const pending = (live.value?.alerts ?? []).filter(({ state }) => state === 'pending').sort(worstFirst)
  const silences = (live.value?.silences ?? []).filter(
    ({ key, until }) => until > nowMs.value && !key.startsWith(acknowledgedPrefix),
  )
  const { kind } = freshness.value
  const calm = kind === 'live' ? 'No alerts' : 'Alerts are unknown'
  const scope = isRestricted(me.value) ? 'You see only the alerts about your topics and groups' : undefined
  return (
    <>
      <PageHead
        title={entries.length === 0 ? calm : `${counted(entries.length, 'alert')} firing`}
        about={scope}
      >
        {!maySilence() || isRestricted(me.value) ? null : (
          <DialogButton text="Maintenance …" dialog={<PlanMaintenance />} />
        )}
      </PageHead>
      {kind === 'old' ? (
        <Problem text="No new data arrives from the monitor, so alerts may be missing or over." />
      ) : null}
      <ul class="alerts">
        {entries.map(entry => (
          <Firing key={entry.alert.fingerprint} {...entry} />
        ))}
      </ul>
      {notices.length === 0 ? null : (
        <>
          <h2>For your information</h2>
          <ul class="alerts">
            {notices.map(entry => (
              <Firing key={entry.alert.fingerprint} {...entry} />
            ))}
          </ul>
        </>
      )}
      {pending.length === 0 ? null : (
        <>
          <h2>Pending</h2>
          <ul class="plain">
            {[...Map.groupBy(pending, ({ rule }) => rule)].map(([rule, alike]) => (
              <Pending key={rule} rule={rule} alerts={alike} />
            ))}
          </ul>
        </>
      )}
      {silences.length === 0 ? null : (
        <>
          <h2>Silenced</h2>
          <ul class="plain">
            {silences.map(silence => (
              <SilenceRow key={silence.key} silence={silence} />
            ))}
          </ul>
        </>
      )}
      <h2>History</h2>
      <AlertHistory />
    </>
  )
}

function Firing({ alert, follows, alike }: AlertEntry) {
  const { annotations, rule, startsAt, severity } = alert
  return (
    <li class={stateOf(alert)}>
      <Mark state={stateOf(alert)} />
      <div>
        <h2>
          <a href={href(['incidents', episodeOf(alert)])}>{plainSummary(alert)}</a>
        </h2>
        <p>{withCommands(annotations.advice)}</p>
        <p class="soft">
          {rule}, {severity}, since {dateTime(startsAt, nowMs.value)} ({span(nowMs.value - startsAt)})
          {handlingOf(alert)}
          <Place alert={alert} />
        </p>
        {follows.length === 0 ? null : <Others title="Because of this" alerts={follows} />}
        {alike.length === 0 ? null : (
          <Others
            title={`${count(alike.length + unlistedLike(alert))} more like it, the worst first`}
            alerts={alike.slice(0, shownAlike)}
          />
        )}
      </div>
      <div class="actions">
        <AlertActions alert={alert} isCause={follows.length > 0} isMany={alike.length > 0} />
      </div>
    </li>
  )
}

/** Returns a suffix such as `; acknowledged by alice` if the alert is acknowledged or silenced. */
export function handlingOf(alert: Alert): string {
  const [acknowledgement, silence] = [acknowledgementOf(alert), silenceOf(alert)]
  return [
    acknowledgement && `; acknowledged${acknowledgement.note && ` by ${acknowledgement.note}`}`,
    silence && `; silenced until ${dateTime(silence.until, nowMs.value)}`,
  ].join('')
}

export function AlertActions(props: { alert: Alert; isCause: boolean; isMany: boolean }) {
  const { alert } = props
  if (!maySilence() || !isAlertInScope(me.value, alert.labels)) return null
  const alike = props.isMany ? firing.value.filter(({ rule }) => rule === alert.rule) : []
  // A consequence that began after the acknowledgement has reminders of its own.
  const isAcknowledged = [alert, ...remindingOn({ follows: consequencesOf(alert, firing.value), alike })]
    .filter(({ labels }) => isAlertInScope(me.value, labels))
    .every(listed => acknowledgementOf(listed) !== undefined)
  const toggle = () =>
    ask(
      api.incidents[':id'].acknowledgement[isAcknowledged ? '$delete' : '$put']({
        param: { id: episodeOf(alert) },
        query: props.isMany ? { withAlike: 'true' } : {},
      }),
    ).then(
      () =>
        say(
          isAcknowledged
            ? 'Reminders resume'
            : 'Acknowledged: no more reminders are sent, unless another alert begins',
        ),
      error => say(failureOf(error)),
    )
  return (
    <>
      <button
        type="button"
        class={isAcknowledged || alert.severity === 'info' ? undefined : 'primary'}
        onClick={toggle}
      >
        {isAcknowledged ? 'Unacknowledge' : 'Acknowledge'}
      </button>
      {silenceOf(alert) !== undefined ? null : (
        <DialogButton text="Silence …" dialog={<AddSilence {...props} />} />
      )}
    </>
  )
}

/** Alerts of one rule that may fire soon. A rule about groups can have thousands. */
function Pending({ rule, alerts }: { rule: string; alerts: readonly Alert[] }) {
  const others = Math.max(0, alerts.length - shownAlike) + unlistedLike(alerts[0]!)
  return (
    <>
      {alerts.slice(0, shownAlike).map(({ fingerprint, annotations, startsAt }) => (
        <li key={fingerprint}>
          {annotations.summary}{' '}
          <span class="soft">
            {rule}, for {span(nowMs.value - startsAt)}
          </span>
        </li>
      ))}
      {others === 0 ? null : (
        <li class="soft">
          and {count(others)} more of {rule}
        </li>
      )}
    </>
  )
}

/** The alerts listed beneath a main alert: its consequences, which resolve with it, or similar alerts. */
function Others({ title, alerts }: { title: string; alerts: readonly Alert[] }) {
  return (
    <>
      <h3>{title}</h3>
      <ul class="follows">
        {alerts.map(alert => (
          <li key={alert.fingerprint}>
            <Marked state={stateOf(alert)}>
              {alert.annotations.summary}
              <span class="soft">{handlingOf(alert)}</span>
            </Marked>
          </li>
        ))}
      </ul>
    </>
  )
}

/** The advice of an alert marks commands with backticks. */
export function withCommands(advice: string) {
  return advice.split('`').map((part, index) => (index % 2 === 0 ? part : <code>{part}</code>))
}

/** Links to the log of the moment at which the alert began, and to the group that it is about. */
export function Place({ alert }: { alert: Alert }) {
  const { group } = subjectsOf(alert)
  return (
    <>
      {seesLogs.value ? (
        <>
          {' · '}
          <a href={logOf(alert)}>Log of that moment</a>
        </>
      ) : null}
      {group === undefined ? null : (
        <>
          {' · '}
          <a href={href(['groups', group])}>Group {group}</a>
        </>
      )}
    </>
  )
}

function AddSilence({ alert, isCause, isMany }: { alert: Alert; isCause: boolean; isMany: boolean }) {
  const failed = failedIn(alert)
  const consequences = consequencesOf(alert, firing.value)
  const keys = [
    ...((isCause || consequences.length > 0) && failed !== null
      ? [{ key: maintenanceKey(failed), text: 'This alert and what follows from it, except outages' }]
      : []),
    { key: alert.fingerprint, text: 'This alert alone' },
    { key: alert.rule, text: `Every alert of ${alert.rule}` },
  ].filter(option => option.key === alert.fingerprint || !isRestricted(me.value))
  const [key, setKey] = useState(keys.at(isMany ? -1 : 0)!.key)
  const [minutes, setMinutes] = useState('60')
  const [note, setNote] = useState('')
  return (
    <Dialog
      title={`Silence ${alert.rule}`}
      action="Silence"
      run={async () => {
        await ask(api.silences.$post({ json: { key, minutes: Number(minutes), note } }))
        return `${alert.rule} is silenced`
      }}
    >
      <SelectField
        label="What"
        value={key}
        options={keys.map(option => [option.key, option.text])}
        onChange={setKey}
      />
      <SelectField label="Duration" value={minutes} options={durations} onChange={setMinutes} />
      <TextField label="Note" value={note} onInput={setNote} />
      <p>Nobody is notified of a silenced alert, but it stays on this page.</p>
      <StillNotified silence={key} />
    </Dialog>
  )
}

/** Silences what follows from maintenance on one server or broker. */
function PlanMaintenance() {
  const names = processNames()
  const [name, setName] = useState(names[0] ?? '')
  const [minutes, setMinutes] = useState('30')
  const [note, setNote] = useState('')
  return (
    <Dialog
      title="Maintenance"
      action="Start"
      run={async () => {
        await ask(api.silences.$post({ json: { key: maintenanceKey(name), minutes: Number(minutes), note } }))
        return `Alerts that follow from maintenance on ${name} are silenced, except outages`
      }}
    >
      <SelectField
        label="On"
        value={name}
        options={names.map(option => [option, option])}
        onChange={setName}
      />
      <SelectField label="Duration" value={minutes} options={durations} onChange={setMinutes} />
      <TextField label="Note" value={note} onInput={setNote} />
      <p>Nobody is notified that it is down, or of the lesser alerts that follow from that.</p>
      <StillNotified silence={maintenanceKey(name)} />
    </Dialog>
  )
}

/** Names the alerts that a silence lets through. */
function StillNotified({ silence }: { silence: string }) {
  const passing = leftOutBy(silence, firing.value).filter(alert => silenceOf(alert) === undefined)
  const isAcknowledged = firing.value
    .filter(alert => alert.severity === 'critical' && isSilencedBy(silence, alert))
    .every(alert => acknowledgementOf(alert) !== undefined)
  const risk = isAcknowledged
    ? ''
    : ' They can still notify, also at once. To prevent that, acknowledge the alert first.'
  const name = underMaintenance(silence)
  return (
    <>
      {passing.length === 0 ? null : (
        <Problem
          text={`This silence does not cover ${[...new Set(passing.map(({ rule }) => rule))].join(', ')}, which fire now.${risk}`}
        />
      )}
      {name === null ? null : <p>These outages are still notified: {notifiedDespite(name).join(', ')}.</p>}
    </>
  )
}

function SilenceRow({ silence: { key, until, note } }: { silence: Brief['silences'][number] }) {
  const changes = useAlertChanges()
  const worked = underMaintenance(key)
  const alert = [...firing.value, ...changes].find(({ fingerprint }) => fingerprint === key)
  const matched = pairsIn(key)
    ?.map(pair => pair.join('='))
    .join(', ')
  const about = worked === null ? (alert?.annotations.summary ?? matched ?? key) : `Maintenance on ${worked}`
  return (
    <li>
      {about}{' '}
      <span class="soft">
        until {dateTime(until, nowMs.value)}
        {note === '' ? '' : `: ${note}`}
      </span>{' '}
      {!maySilence() || !isAlertInScope(me.value, alert?.labels ?? {}) ? null : (
        <button
          type="button"
          class="quiet"
          onClick={() =>
            ask(api.silences[':key'].$delete({ param: { key } })).catch(error => say(failureOf(error)))
          }
        >
          End
        </button>
      )}
    </li>
  )
}
