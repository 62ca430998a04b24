import type { ActivityReader } from '@vivarium/monitor/internal/client'
import { Hono } from 'hono'
import type { Access } from './access.ts'
import type { Incidents } from './alerts/incidents.ts'
import type { Silences } from './alerts/silences.ts'
import type { Brokers } from './brokers/brokers.ts'
import type { Flow } from './flow/flow.ts'
import type { Groups } from './groups/groups.ts'
import type { History } from './history/history.ts'
import { answerError } from './http.ts'
import type { LiveState } from './live/live-state.ts'
import type { Moves } from './moves/moves.ts'
import type { Records } from './records/records.ts'
import type { Transfers } from './records/transfers.ts'
import { accessRoutes } from './routes/access.ts'
import { silenceRoutes } from './routes/alerts.ts'
import { auditRoutes } from './routes/audit.ts'
import { brokerRoutes } from './routes/brokers.ts'
import { connectorRoutes, type ReadConnectors } from './routes/connectors.ts'
import { electionRoutes } from './routes/elections.ts'
import { flowRoutes } from './routes/flow.ts'
import { groupRoutes, lagRoutes, readerRoutes } from './routes/groups.ts'
import { historyRoutes } from './routes/history.ts'
import { incidentRoutes } from './routes/incidents.ts'
import { logRoutes } from './routes/logs.ts'
import { moveRoutes } from './routes/moves.ts'
import { recordRoutes } from './routes/records.ts'
import { schemaRoutes, subjectRoutes } from './routes/schemas.ts'
import { streamsRoutes } from './routes/streams.ts'
import { deletedTopicRoutes, topicRoutes } from './routes/topics.ts'
import { transferRoutes } from './routes/transfers.ts'
import { usageRoutes } from './routes/usage.ts'
import { znodeRoutes } from './routes/znodes.ts'
import type { Subjects } from './schemas/subjects.ts'
import type { Streams } from './streams.ts'
import type { Topics } from './topics/topics.ts'
import type { TopicUsage } from './topics/usage.ts'
import type { Audit } from './users/audit.ts'
import { demandDeclarations } from './users/permissions.ts'
import type { ZnodeAudit } from './znodes/znode-audit.ts'
import type { ZnodeHistory } from './znodes/znode-history.ts'
import type { Znodes } from './znodes/znodes.ts'

/** The services that answer the API's requests. */
export interface Services {
  live: LiveState
  topics: Topics
  records: Records
  transfers: Transfers
  groups: Groups
  streams: Streams
  connectors: ReadConnectors
  subjects: Subjects
  znodes: Znodes
  znodeAudit: ZnodeAudit
  znodeHistory: ZnodeHistory
  activity: ActivityReader
  history: History
  incidents: Incidents
  moves: Moves
  brokers: Brokers
  flow: Flow
  usage: TopicUsage
  access: Access
  silences: Silences
  /** null if the dashboard asks for neither a name nor its token. */
  audit: Audit | null
}

/**
 * The HTTP interface below /api/, apart from the stream at /api/live. docs/reference/dashboard-api.md
 * describes it.
 */
export function createApi(services: Services) {
  const api = new Hono()
    .onError(answerError)
    .route('/topics', topicRoutes(services.topics))
    .route('/topics', recordRoutes(services.records, services.transfers))
    .route('/topics', transferRoutes(services.transfers))
    .route('/topics', readerRoutes(services.groups))
    .route('/deleted-topics', deletedTopicRoutes(services.topics))
    .route('/groups', groupRoutes(services.groups))
    .route('/lag', lagRoutes(services.groups))
    .route('/connectors', connectorRoutes(services.connectors))
    .route('/streams', streamsRoutes(services.streams))
    .route('/schemas', schemaRoutes(services.subjects))
    .route('/subjects', subjectRoutes(services.subjects))
    .route(
      '/znodes',
      znodeRoutes(services.znodes, services.znodeAudit, services.znodeHistory, services.activity),
    )
    .route('/logs', logRoutes(services.history))
    .route('/access', accessRoutes(services.access))
    .route('/brokers', brokerRoutes(services.brokers))
    .route('/moves', moveRoutes(services.moves))
    .route('/elections', electionRoutes(services.topics))
    .route('/', flowRoutes(services.flow))
    .route('/', usageRoutes(services.usage, services.topics))
    .route('/history', historyRoutes(services.history, services.live))
    .route('/audit', auditRoutes(services.audit))
    .route('/incidents', incidentRoutes(services.incidents, services.silences, services.live))
    .route('/silences', silenceRoutes(services.silences, services.live))
  demandDeclarations(api.routes)
  return api
}

/** Paths, bodies and answers, for the client in the browser. */
export type Api = ReturnType<typeof createApi>
