import { bareCost } from '../../rig/sides.ts'
import * as dashboard from './dashboard.ts'
import * as libraries from './libraries.ts'
import * as operations from './operations.ts'
import * as records from './records.ts'
import * as registry from './registry.ts'
import * as znodes from './znodes.ts'

export const parts = [records, operations, znodes, dashboard, registry, libraries].map(
  ({ measure }) => measure,
)

export const method = `This suite times what users call: commands, the dashboard's API and the libraries. Each workload runs at a small size and at a hundred
times that, against Vivarium's servers. This page shows only the worst rows and the wins of note.

- A command's time includes the start of its process, which is most of a small workload. Libraries are timed in a running process.
- "Apache" is ZooKeeper's shell for the commands, Curator for the client and its recipes, and Apache's servers for \`startCluster\`.
- Where no peer does the same work, "${bareCost}" only moves the same bytes: it checks, parses and acknowledges nothing. The summary
  leaves it out.
- Lines have ${records.lineBytes} bytes, and go to one partition. Both producers are idempotent, and wait for all replicas. "At a distance" adds ${records.roundTripMs} ms of
  round trip.

The suite needs kcat, curl and GNU time.`
