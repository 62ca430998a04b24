import { Incidents } from '../src/alerts/incidents.ts'
import { type Scene, Story } from './scenes.ts'

/** Plays scenes, and collects the notifications about firing alerts. */
export function pagesOf(...scenes: [seconds: number, scene: Scene][]) {
  const story = new Story()
  const incidents = new Incidents()
  const pages = scenes.flatMap(([seconds, scene]) =>
    Array.from({ length: seconds }, () => {
      const known = story.alerts.length
      story.play(1, scene)
      incidents.noteEndings(story.alerts.slice(known))
      return incidents.update(story.engine.alerts, story.engine.state.view, () => false)
    }).flat(),
  )
  const main = pages.filter(
    ({ state, rule, incidentRule = rule }) => state === 'firing' && rule === incidentRule,
  )
  return { story, pages, rules: main.map(({ rule }) => rule), first: main[0]?.annotations }
}

export const everywhere = (values: Record<string, number>): Scene => ({ metrics: { all: { values } } })
export const calm: [number, Scene] = [20, everywhere({ stale_sessions_expired: 0, global_sessions: 100 })]
