import type { Cluster } from '@vivarium/kafka-client'
import type { ZooKeeper } from '@vivarium/zookeeper-client'
import { type Container, EnvironmentError } from '../environment.ts'

/** The context in which a task runs: its environment variables, and functions that access the cluster. */
export interface TaskContext {
  readonly env: Container['env']
  /** Connects through the given broker, or else through BOOTSTRAP_SERVERS. */
  connect(address?: string): Promise<Cluster>
  /** Opens a session on one of these ZooKeeper servers, which are separated by commas. */
  connectZooKeeper(addresses: string): Promise<ZooKeeper>
  /** Runs a `vivarium` command with the cluster's address and credentials, and returns its exit code. */
  runCommand(args: readonly string[]): Promise<number>
  /** Whether the pod of a broker exists, according to DNS. */
  hasPod(id: number): Promise<boolean>
  report(line: string): void
}

/** Reads a number of brokers from a variable. Returns `fallback` if the variable is not set. */
export function brokerCountIn({ env }: TaskContext, name: string, fallback?: number): number {
  const text = env[name] ?? ''
  if (text === '' && fallback !== undefined) return fallback
  if (/^[1-9]\d{0,3}$/.test(text)) return Number(text)
  throw new EnvironmentError(`${name}=${text} is not a number of brokers. Fix: give a number from 1 to 9999`)
}
