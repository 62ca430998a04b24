import { serviceTopics } from '@vivarium/monitor/internal/system-topics'
import { Hono } from 'hono'
import { groupIdIn } from '../../api/group-path.ts'
import { recentOrRange, type TimeRange, timeRange } from '../../api/history.ts'
import type { History } from '../history/history.ts'
import { clusterSeries, topicSeries } from '../history/series.ts'
import { query } from '../http.ts'
import type { LiveState } from '../live/live-state.ts'
import { withVisibleErrors } from '../users/connector-errors.ts'
import { isOpenTo, may, visitOf } from '../users/permissions.ts'

/** `live` remembers the last minutes; earlier times are in the monitor's topics. */
export function historyRoutes(past: History, live: LiveState) {
  const brokersIn = async (range: TimeRange, needsTraffic: boolean) =>
    range.to === 0 ? { stepMs: 0, samples: live.recentBrokers } : past.brokers(range, { needsTraffic })
  return new Hono()
    .get('/brokers', may('read', 'see the past'), query(recentOrRange), async c => {
      const { samples, stepMs } = await brokersIn(c.req.valid('query'), false)
      const isOpen = isOpenTo(c, 'topic')
      return c.json(
        clusterSeries(
          samples,
          stepMs,
          name => isOpen(name) && !serviceTopics.has(name) && !name.startsWith('__'),
        ),
      )
    })
    .get('/topics/:name', may('read', 'see topic {topic:name}'), query(recentOrRange), async c => {
      const { samples } = await brokersIn(c.req.valid('query'), true)
      return c.json(topicSeries(samples, c.req.param('name')))
    })
    .get('/charts', may('read', 'see the past'), query(recentOrRange), async c => {
      const range = c.req.valid('query')
      return c.json(range.to === 0 ? live.charts() : await past.charts(range))
    })
    .get('/groups/:id', may('read', 'see group {group:id}'), query(timeRange), async c =>
      c.json(await past.group(groupIdIn(c.req.param('id')), c.req.valid('query'))),
    )
    .get('/events', may('read', 'see the past'), query(recentOrRange), async c => {
      const { user, masks } = visitOf(c)
      const events = await past.events(c.req.valid('query'), live.snapshot(Date.now()).alerts, user)
      return c.json(withVisibleErrors(events, masks))
    })
    .get('/alerts', may('read', 'see the past'), query(recentOrRange), async c => {
      const range = c.req.valid('query')
      const alerts = range.to === 0 ? live.history : await past.alerts(range)
      return c.json(withVisibleErrors(alerts, visitOf(c).masks))
    })
}
