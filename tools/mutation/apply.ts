// Loaded into a test process: plants the bug that its standard input describes, if any.
import { readFileSync } from 'node:fs'
import { getEnvironmentData, isMainThread, setEnvironmentData } from 'node:worker_threads'
import { type PlantedBug, plant } from '../../packages/simulator/src/planted-bugs.ts'

// Worker threads load this file too, but standard input can be read only once.
if (isMainThread) setEnvironmentData('mutant', readFileSync(0, 'utf8'))
const bug: PlantedBug | null = JSON.parse(getEnvironmentData('mutant') as string)
if (bug !== null) plant(bug)
