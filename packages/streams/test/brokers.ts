import { InspectableCluster } from '../../test-support/src/inspectable-cluster.ts'

/** Our brokers, or those named in KAFKA_BOOTSTRAP_SERVERS, so that the same tests run on Apache's. */
export interface Brokers extends AsyncDisposable {
  readonly bootstrap: string[]
}

export async function startBrokers(): Promise<Brokers> {
  const given = process.env.KAFKA_BOOTSTRAP_SERVERS
  return given === undefined
    ? InspectableCluster.start(1, [
        'transaction.state.log.replication.factor=1',
        'transaction.state.log.min.isr=1',
      ])
    : { bootstrap: given.split(','), [Symbol.asyncDispose]: async () => {} }
}
