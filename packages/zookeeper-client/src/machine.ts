import { simulatedProcess } from '@vivarium/platform/internal'
import { nodeClock, nodeNetwork, nodeRandom } from '@vivarium/platform/node'

/**
 * The client's default network, clock and random source. Inside a simulation, the network and the clock are
 * simulated. `nodeRandom` needs no switch here, because the simulation intercepts the functions that it
 * calls.
 */
export const machine = {
  get network() {
    return simulatedProcess()?.zookeeper ?? nodeNetwork
  },
  get clock() {
    return simulatedProcess()?.clock ?? nodeClock
  },
  random: nodeRandom,
}
