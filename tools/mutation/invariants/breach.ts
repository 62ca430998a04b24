import type { PlantedBug } from '../../../packages/simulator/src/planted-bugs.ts'

/** A change that breaks an invariant in a module's head comment, and the test that must notice it. */
interface Breach extends Pick<PlantedBug, 'right' | 'wrong'> {
  /** The test's file. */
  test: string
  /** A part of the test's title. */
  title: string
}

/** Breaches by module. All paths are below `packages/`. */
export type Breaches = Readonly<Record<string, readonly Breach[]>>
