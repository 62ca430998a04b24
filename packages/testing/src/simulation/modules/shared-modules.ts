import { EventEmitter } from 'node:events'
import { createRequire, isBuiltin } from 'node:module'
import { getOrInsert } from '@vivarium/platform/internal/base'
import { context } from '../actor.ts'
import { ownLocation } from './compiler.ts'

/**
 * Vivarium's libraries, which are loaded only once, so that the test and all processes see the same classes.
 * Sharing them is safe because their state is in client objects, not in module variables.
 */
const ownLibraries = /^(@?vivarium\/|kafkajs$)/
/**
 * Polyfills are loaded only once, because they patch built-in objects. Each further copy would wrap the
 * previous copy, and would never be freed.
 */
const polyfills = /^(reflect-metadata|source-map-support|core-js)(\/|$)/

/** The names of the kafkajs adapter in the package `vivarium`, and as a package of its own. */
const adapterNames = ['vivarium/kafkajs', '@vivarium/kafkajs']

/**
 * Client packages that open their sockets in native code, and so would bypass the simulation and reach a real
 * cluster. Each is mapped to the alternatives to suggest.
 */
export const nativeClients: ReadonlyMap<string, string> = new Map([
  ['zookeeper', 'vivarium/zookeeper or node-zookeeper-client'],
  ['node-rdkafka', 'vivarium/kafka or kafkajs'],
  ['@confluentinc/kafka-javascript', 'vivarium/kafka or kafkajs'],
])

const loaded = new Map<string, unknown>()

/** Whether all processes use the same copy of a module. */
export function isShared(specifier: string): boolean {
  return isBuiltin(specifier) || ownLibraries.test(specifier) || polyfills.test(specifier)
}

export function loadShared(specifier: string, from: string): unknown {
  return getOrInsert(loaded, `${from}\0${specifier}`, () =>
    context.run(undefined, () => {
      // A program that imports kafkajs gets Vivarium's adapter, if the adapter is installed.
      const adapter = specifier === 'kafkajs' ? adapterNames.find(isInstalled) : undefined
      return adapter === undefined ? createRequire(from)(specifier) : createRequire(ownLocation)(adapter)
    }),
  )
}

function isInstalled(name: string): boolean {
  try {
    createRequire(ownLocation).resolve(name)
    return true
  } catch (error) {
    if (/MODULE_NOT_FOUND|NOT_EXPORTED/.test(Object(error).code)) return false
    throw error
  }
}

/**
 * A substitute for the worker thread in which pino runs a transport such as pino-pretty. The substitute
 * writes each line to standard output.
 */
class OutputTransport extends EventEmitter {
  write(line: string): boolean {
    return process.stdout.write(line)
  }

  flush(done?: () => void): void {
    if (done !== undefined) process.nextTick(done)
  }

  end(): void {
    process.nextTick(() => this.emit('close'))
  }

  // There is no buffer to flush, and no thread that could keep the process alive.
  flushSync(): void {}
  ref(): void {}
  unref(): void {}
}

/**
 * Substitutes for packages that cannot run in a simulation, by package name. A substitute must not change
 * what a program does.
 */
export const substitutes: ReadonlyMap<string, unknown> = new Map([['thread-stream', OutputTransport]])

/**
 * Saves the Node functions that packages commonly wrap while they load, and returns a function that restores
 * them. Otherwise, each run would add a wrapper that keeps that run's modules in memory.
 */
export function noteSharedFunctions(): () => void {
  const targets = [process, console, ...['fs', 'http', 'https'].map(name => process.getBuiltinModule(name)!)]
  const functions = targets.flatMap(target =>
    Object.entries(Object.getOwnPropertyDescriptors(target))
      .filter(([, { value }]) => typeof value === 'function')
      .map(([key, { value }]) => ({ target, key, value })),
  )
  return () => {
    for (const { target, key, value } of functions) Reflect.set(target, key, value)
  }
}
