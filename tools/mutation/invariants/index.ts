import { backup } from './backup.ts'
import { clients } from './clients.ts'
import { controller } from './controller.ts'
import { crashImages } from './crash-images.ts'
import { disks } from './disks.ts'
import { failover } from './failover.ts'
import { foundBySeeds } from './found-by-seeds.ts'
import { logs } from './logs.ts'
import { mirror } from './mirror.ts'
import { monitor } from './monitor.ts'
import { network } from './network.ts'
import { operations } from './operations.ts'
import { platform } from './platform.ts'
import { replication } from './replication.ts'
import { storage } from './storage.ts'
import { streams } from './streams.ts'
import { transactions } from './transactions.ts'
import { undelete } from './undelete.ts'
import { zookeeper } from './zookeeper.ts'

export const breaches = [
  backup,
  clients,
  controller,
  crashImages,
  disks,
  failover,
  foundBySeeds,
  logs,
  mirror,
  monitor,
  network,
  operations,
  platform,
  replication,
  storage,
  streams,
  transactions,
  undelete,
  zookeeper,
]
  .flatMap(area => Object.entries(area))
  .flatMap(([file, ofFile]) => ofFile.map(breach => ({ file, ...breach })))
