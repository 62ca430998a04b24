import type { VNode } from 'preact'
import type { AccessView, Acl, QuotaView } from '../../api/access.ts'
import { matchesAny } from '../../api/patterns.ts'
import { quotaNameProblem } from '../../api/quota-names.ts'
import { isRestricted, mayAdministerAll } from '../../api/users.ts'
import { actions, mayDo, principalOf, sentencesOf } from '../access-words.ts'
import { api, ask, useAnswer } from '../client.ts'
import { DialogButton } from '../components/dialog.tsx'
import { ParamSelect } from '../components/inputs.tsx'
import { Marked } from '../components/mark.tsx'
import { Empty, PageHead, RequestState, Tabs } from '../components/page.tsx'
import { bytes, counted } from '../format.ts'
import { hasAudit, may, me } from '../live.ts'
import { param, setParams } from '../location.ts'
import { AddUser, AllowProgram, DeleteUser, SetQuota, TakeAway } from './access-dialogs.tsx'
import { AuditLog } from './audit-log.tsx'

/** Users, ACLs and quotas in words, and the audit log. */
export function Access({ view }: { view: string }) {
  const isAudit = view === 'audit'
  const tabs = [
    { text: 'Users', href: '/access', isOpen: !isAudit },
    { text: 'Audit log', href: '/access/audit', isOpen: isAudit },
  ]
  const seesAudit = hasAudit.value && mayAdministerAll(me.value)
  return isAudit ? (
    <>
      <PageHead title="Access" about="What people did on this page" />
      <Tabs tabs={tabs} />
      <AuditLog />
    </>
  ) : (
    <Permissions tabs={seesAudit ? <Tabs tabs={tabs} /> : null} />
  )
}

function Permissions({ tabs }: { tabs: VNode | null }) {
  const { value: view, error } = useAnswer('access', () => ask(api.access.$get()), 10_000)
  const about =
    view === null
      ? undefined
      : view.isEnforced
        ? 'The brokers enforce ACLs'
        : 'Everybody may do everything: the brokers have no authorizer'
  return (
    <>
      <PageHead title="Access" about={about}>
        {!may('administer') || view === null ? null : (
          <>
            {view.isEnforced ? (
              <DialogButton text="Grant access …" class="primary" dialog={<AllowProgram view={view} />} />
            ) : null}
            <DialogButton text="Add user …" dialog={<AddUser />} />
            <DialogButton text="Set quota …" dialog={<SetQuota quotas={view.quotas} />} />
          </>
        )}
      </PageHead>
      {tabs}
      <RequestState value={view} error={error} />
      {view === null ? null : (
        <>
          {view.isEnforced ? <Check view={view} /> : null}
          <Users view={view} />
          <Quotas quotas={view.quotas} />
        </>
      )}
    </>
  )
}

/** Answers “may X do Y?”. */
function Check({ view }: { view: AccessView }) {
  const [who, what, name] = [param('who'), Number(param('what', '0')), param('name').trim()]
  const { resourceType, operation } = actions[what] ?? actions[0]
  const isAsked = who !== '' && name !== ''
  const principal = principalOf(who)
  // A restricted user gets only the ACLs of their own topics and groups, which cannot answer for the others.
  const patterns = { TOPIC: me.value.topics, GROUP: me.value.groups }[resourceType as string]
  const isClosed = isAsked && !matchesAny(patterns, name)
  const answer = isAsked && !isClosed ? mayDo(view, { principal, resourceType, operation, name }) : null
  const choices = actions.map(({ text }, index) => [String(index), `may ${text}`] as const)
  const field = (key: string, label: string) => (
    <input
      class="search"
      aria-label={label}
      placeholder={label}
      value={param(key)}
      onInput={event => setParams({ [key]: event.currentTarget.value })}
      autocomplete="off"
    />
  )
  return (
    <>
      <h2>May somebody do something?</h2>
      <div class="tools">
        {field('who', 'User')}
        <ParamSelect name="what" label="Action" value={String(what)} options={choices} />
        {field('name', 'Name')}
      </div>
      <output>
        {answer === null ? (
          <span class="soft">
            {isClosed ? `Unknown: ${name} is not open to you.` : 'Enter a user and a name.'}
          </span>
        ) : (
          <Marked state={answer.isAllowed ? 'good' : 'bad'}>
            {answer.isAllowed ? 'Yes' : 'No'}: {answer.because}.
          </Marked>
        )}
      </output>
      {answer?.isAllowed === false && view.superUsers === null ? (
        <p class="soft">
          Unless <code>super.users</code> or <code>allow.everyone.if.no.acl.found</code> in{' '}
          <code>server.properties</code> allow it: brokers do not tell.
        </p>
      ) : null}
    </>
  )
}

function Users({ view: { users, acls, superUsers } }: { view: AccessView }) {
  const byPrincipal = Map.groupBy(acls, ({ principal }) => principal)
  const principals = new Set([
    ...(superUsers ?? []),
    ...users.map(({ name }) => `User:${name}`),
    ...[...byPrincipal.keys()].sort(),
  ])
  return (
    <>
      <h2>{counted(principals.size, 'user')}</h2>
      {isRestricted(me.value) ? (
        <p class="soft">ACLs on topics and groups that are not open to you are left out.</p>
      ) : null}
      {principals.size === 0 ? <Empty text="There are no SCRAM users or ACLs yet." /> : null}
      <ul class="people">
        {[...principals].map(principal => (
          <li key={principal}>
            <User
              principal={principal}
              isSuper={superUsers?.includes(principal) === true}
              hasPassword={users.some(({ name }) => `User:${name}` === principal)}
              acls={byPrincipal.get(principal) ?? []}
            />
          </li>
        ))}
      </ul>
    </>
  )
}

function User(props: { principal: string; isSuper: boolean; hasPassword: boolean; acls: readonly Acl[] }) {
  const { principal, isSuper, hasPassword, acls } = props
  const name = principal.replace(/^User:/, '')
  return (
    <>
      <h3>
        {principal === 'User:*' ? 'Everybody' : name}{' '}
        <span class="soft">{hasPassword ? 'has SCRAM credentials' : ''}</span>{' '}
        {hasPassword && may('administer') ? (
          <DialogButton text={`Delete ${name} …`} class="quiet" dialog={<DeleteUser name={name} />} />
        ) : null}
      </h3>
      <ul class="plain">
        {isSuper ? <li>may do everything: a super user</li> : null}
        {sentencesOf(acls).map(sentence => (
          <li key={sentence.text}>
            {sentence.text}{' '}
            <DialogButton
              needs="administer"
              text="Delete ACL …"
              class="quiet"
              aria-label={`Delete ACL: ${sentence.text}`}
              dialog={<TakeAway principal={principal} sentence={sentence} />}
            />
          </li>
        ))}
        {!isSuper && acls.length === 0 ? (
          <li class="soft">has no ACLs of its own{isRestricted(me.value) ? ' that you can see' : ''}</li>
        ) : null}
      </ul>
    </>
  )
}

function Quotas({ quotas }: { quotas: readonly QuotaView[] }) {
  if (quotas.length === 0) return null
  return (
    <>
      <h2>Quotas</h2>
      <ul class="plain">
        {quotas.map(({ owner, limits }) => (
          <li key={JSON.stringify(owner)}>
            {ownerInWords(owner)}: {Object.entries(limits).map(limitInWords).join(', ')}
            {owner.some(([, name]) => quotaNameProblem(name) !== null)
              ? '. This limits nobody, because quotas have no wildcards.'
              : ''}
          </li>
        ))}
      </ul>
    </>
  )
}

function ownerInWords(owner: QuotaView['owner']): string {
  return owner
    .map(([type, name]) => `${type === 'client-id' ? 'client' : type} ${name ?? '(all others)'}`)
    .join(' with ')
}

function limitInWords([key, value]: [string, number]): string {
  if (key === 'producer_byte_rate') return `writes ${bytes(value)}/s at most`
  if (key === 'consumer_byte_rate') return `reads ${bytes(value)}/s at most`
  if (key === 'request_percentage') return `takes ${value} % of a broker’s time at most`
  return `${key} ${value}`
}
