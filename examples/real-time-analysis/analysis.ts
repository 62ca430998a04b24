import {
  app,
  count,
  json,
  mean,
  percentiles,
  session,
  sum,
  summary,
  top,
  topic,
  tumbling,
  within,
} from 'vivarium/streams'
import { checkouts, pageViews, type View } from './events.ts'

export type PageReport = { page: string; views: number; loadMs: { p50: number; p95: number } }
type MinuteReport = { startMs: number; views: number; topPages: PageReport[] }
type Visit = { views: number; startMs: number; endMs: number }

// The results for other programs. Each is written once, when it is final.
export const minuteReports = topic('site-minutes', { value: json<MinuteReport>() })
export const finishedVisits = topic('site-visits', { value: json<Visit>() })
export const lateViews = topic('site-late-views', { value: json<View>() })

/** Browsers batch their events, and phones lose their signal, so events may be this much out of order. */
const grace = '30s'

export const analysis = app('site-analysis')
const views = analysis.stream(pageViews)

// Percentiles: the load times of each page in each minute.
const byPage = views.groupBy(view => view.page).window(tumbling('1m', { grace, emit: 'close' }))
export const pages = byPage.aggregate(
  'pages',
  summary({ views: count(), loadMs: percentiles([50, 95], (view: View) => view.loadMs) }),
)

// Late records: a view whose minute is already final is kept apart.
const late = byPage.late('pages')
late.to(lateViews)
export const lateCount = late.groupBy(() => 'site').count('late')

// Top pages: a second window ranks the results of the first. Watermarks make it wait for all pages.
const reports = pages
  .toStream()
  .withTimestamp((_, window) => window.end - 1)
  .map((result, window): [string, PageReport] => ['site', { page: window.key, ...result }])
  .groupByKey()
  .window(tumbling('1m', { grace: 0, emit: 'close' }))
  .aggregate(
    'ranking',
    summary({
      views: sum((page: PageReport) => page.views),
      topPages: top(5, (page: PageReport) => page.views),
    }),
  )
  .toStream()
  .map((result, window): [string, MinuteReport] => ['site', { startMs: window.start, ...result }])
reports.to(minuteReports)
export const latestMinutes = reports.groupByKey().aggregate(
  'latest-minutes',
  top(5, report => report.startMs),
)

// Sessions: a visit ends after two minutes without a view.
const byVisitor = views.groupByKey().window(session('2m', { grace, emit: 'close' }))
const visits = byVisitor
  .count('visits')
  .toStream()
  .filter(views => views !== null)
  .map((views, { key, start, end }): [string, Visit] => [key, { views, startMs: start, endMs: end }])
visits.to(finishedVisits)
export const visitTotals = visits
  .groupBy(() => 'site')
  .aggregate(
    'visit-totals',
    summary({
      visits: count(),
      meanViews: mean((visit: Visit) => visit.views),
      seconds: percentiles([50], (visit: Visit) => (visit.endMs - visit.startMs) / 1_000),
    }),
  )

// A join: a checkout is credited to each campaign link that its visitor followed in the ten minutes before.
export const campaignRevenue = views
  .flatMapValues(({ campaign }) => (campaign === undefined ? [] : [campaign]))
  .join(
    'attribution',
    analysis.stream(checkouts),
    within('10m', { before: 0, grace }),
    (campaign, { total }) => ({ campaign, total }),
  )
  .groupBy(sale => sale.campaign)
  .aggregate(
    'campaign-revenue',
    sum(sale => sale.total),
  )
