import { type PlantedBug, plant, staleAmong } from '@vivarium/simulator'
import { type Features, requireFeatures } from './features.ts'

/** Each bug names the features without which no seed can find it. */
const bugs: Readonly<Record<string, PlantedBug & { needs: Partial<Features> }>> = {}

export const plantedBugs: Readonly<Record<string, () => void>> = Object.fromEntries(
  Object.entries(bugs).map(([name, bug]) => [
    name,
    () => {
      plant(bug)
      requireFeatures(bug.needs)
    },
  ]),
)

/** Returns the bugs that no longer apply, because the code that they replace has changed. */
export function staleBugs(): string[] {
  return staleAmong(bugs)
}
