import { parentPort } from 'node:worker_threads'
import { serveInspections } from '../src/index.ts'

// Run in a thread by inspection.unit.test.ts, as a broker runs its main file.
serveInspections(parentPort!)
