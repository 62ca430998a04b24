import { app, json, topic, tumbling } from 'vivarium/streams'

export interface Click {
  user: string
  page: string
}
export const clicks = topic('clicks', { value: json<Click>() })

/** The pages that lead to a purchase, in order. */
export const steps = ['/', '/product', '/cart', '/paid']
const listLength = 10

/** With the default, at least once, a crash would count clicks twice. */
export const guarantee = 'exactly-once'

export const analysis = app('real-time-analysis')
const all = analysis.stream(clicks)

/** The pages with the most clicks, for each minute. A click may arrive ten seconds late. */
export const topPages = all
  .groupBy(click => click.page)
  .window(tumbling('1m', { grace: '10s' }))
  .count('clicks-per-page')
  .toStream()
  .map((count, { key, start }) => [`${new Date(start).toISOString().slice(0, 16)}`, { page: key, count }])
  .groupByKey()
  .aggregate('top-pages', {
    start: (): { page: string; count: number }[] => [],
    add: (list, entry) =>
      [...list.filter(({ page }) => page !== entry.page), entry]
        .sort((a, b) => b.count - a.count)
        .slice(0, listLength),
  })

/** Number of users at each step. A user is counted only at the last step reached. */
export const funnel = all
  .groupBy(click => click.user)
  .aggregate('progress', {
    start: () => -1,
    add: (reached, click) => (steps[reached + 1] === click.page ? reached + 1 : reached),
  })
  .filter(reached => reached >= 0)
  .groupBy((reached, user) => [steps[reached]!, user])
  .count('funnel')
