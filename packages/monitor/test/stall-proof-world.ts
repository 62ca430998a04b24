import type { Network } from '@vivarium/platform'
import { nodeNetwork } from '@vivarium/platform/node'
import { MovableClock } from '../../testing/src/movable-clock.ts'
import { type ReadPage, readPage } from '../src/collect/read-page.ts'

// Scrapes time out after two or three seconds. With this clock, network and HTTP client, a stall of the
// test's process does not count towards those timeouts.

const timeoutMs = 60_000

export const clock = new MovableClock()

export const network: Network = {
  listen: (...args) => nodeNetwork.listen(...args),
  connect: (address, options) => nodeNetwork.connect(address, { ...options, timeoutMs }),
}

export const readSlowPage: ReadPage = (url, tls) => readPage(url, tls, timeoutMs)
