/**
 * Runs unmodified programs under the control of a simulation, inside the process of the test runner.
 *
 * A seed can replay a run only if the simulator decides everything that a program observes: time, random
 * numbers, and the order in which I/O completes (Zhou et al., "FoundationDB", SIGMOD 2021, section 4).
 * Vivarium's servers get their clock, random numbers and I/O as arguments. Users' programs and their
 * libraries call Node directly, so Node's functions are intercepted.
 *
 * Each simulated process, and the test's function, is an `Actor`. An AsyncLocalStorage says which actor owns
 * the running code. Two mechanisms use that knowledge. `Patches` replaces functions with proxies that ask for
 * the current actor. An async hook adopts Node's timers and thread pool jobs as Node creates them.
 *
 *     treatment    applies to                                      files
 *     simulated    timers, clocks, random numbers                  timers.ts, clocks.ts
 *                  signals, exit, environment, output, globals     process-object.ts, globals.ts
 *                  the working directory                           working-directory.ts
 *                  HTTP requests, `listen`                         http-clients.ts, http-servers.ts
 *                  sockets of kafkajs and node-zookeeper-client    foreign-clients.ts
 *     real, while  file operations, on a copy-on-write disk        files.ts
 *     time stands  compression, cryptography                       thread-pool.ts
 *     refused      other sockets, DNS, child processes, workers    real-io.ts
 *                  loops that never let time pass                  endless-loops.ts
 *
 * Invariants:
 * - Code without an actor gets Node's own behaviour, so the test runner and concurrent tests are not
 *   affected.
 * - Simulated time does not advance while real work is pending, and the result of that work reaches a program
 *   in an event of the simulator. A real callback that entered a program directly would depend on the
 *   machine's speed.
 * - A process that has exited gets no further events, and a paused process gets its events when it resumes.
 * - A refusal ends the run even if the program catches the error. Otherwise, a retry loop would hide the
 *   refusal.
 * - All patches are undone when the last simulation ends, except for the random functions of node:crypto.
 *
 * A module that was loaded before the simulation may already hold a reference to one of Node's functions. The
 * async hook still works for calls through such a reference, but a patch cannot change a variable that holds
 * the original function:
 *
 *     reference taken before the simulation        simulated?
 *     const wait = setTimeout                      yes: the hook sees each new timer
 *     const { gzip } = require('zlib')             yes: the hook sees each new job
 *     const fs = require('fs')                     yes: `fs.readFile(…)` looks up the patched property
 *     import { readFile } from 'node:fs'           yes: `syncImports` updates the imports of ES modules
 *     const { randomUUID } = require('crypto')     only if this file, which patches it on loading, was loaded first
 *     const { now } = Date                         no: it returns the real time
 *     const { readFileSync } = require('fs')       no: it reads the real disk
 *
 * A module whose URL is passed to `sim.process` is loaded inside the simulation, so all these forms work
 * there.
 *
 * Native addons bypass both mechanisms. An addon or a saved original function can make a run unrepeatable, so
 * a failed run is repeated, and the failure report says whether the two runs differ.
 */
import assert from 'node:assert/strict'
import { createHook } from 'node:async_hooks'
import { simulationKey } from '@vivarium/platform/internal'
import { context, currentActor } from '../actor.ts'
import { interceptClocks, interceptCrypto, interceptMonitors, interceptRandom } from './clocks.ts'
import { watchForEndlessLoops } from './endless-loops.ts'
import { interceptFiles } from './files.ts'
import { interceptForeignClients } from './foreign-clients.ts'
import { interceptGlobals } from './globals.ts'
import { interceptHttpClients } from './http-clients.ts'
import { interceptServers } from './http-servers.ts'
import { Patches, syncImports } from './patches.ts'
import { interceptOutput, interceptProcess } from './process-object.ts'
import { guardResource, interceptIo } from './real-io.ts'
import { interceptSchemaRegistries } from './schema-registries.ts'
import { adoptCryptoJob, adoptZlib, interceptWebCrypto, type ZlibHandle } from './thread-pool.ts'
import {
  adoptImmediate,
  adoptTimeout,
  interceptClearImmediate,
  interceptTimeoutSignals,
  type NodeImmediate,
  type NodeTimeout,
} from './timers.ts'
import { interceptWorkingDirectory } from './working-directory.ts'

interceptCrypto()

const patches = new Patches()
let stopWatchingLoops: () => void
let simulations = 0

const callbacks = {
  init(_id: number, type: string, _triggerId: number, resource: object) {
    if (type === 'PROMISE' || type === 'TickObject' || type.startsWith('Simulated')) return
    const store = context.getStore()
    if (store === undefined) return
    const { actor } = store
    if (actor === undefined) guardResource(type, resource, store)
    else if (type === 'Timeout') adoptTimeout(actor, resource as NodeTimeout)
    else if (type === 'Immediate') adoptImmediate(actor, resource as NodeImmediate)
    else if (type === 'ZLIB') adoptZlib(resource as ZlibHandle)
    else if (/^(?!HTTP)[A-Z0-9]+REQUEST$/.test(type)) adoptCryptoJob(actor, resource)
    else guardResource(type, resource, store)
  },
  trackPromises: false,
}
const hook = createHook(callbacks)

/**
 * Starts intercepting Node's functions for simulated code, and returns a function that ends the interception.
 * If several simulations run at once, the interception lasts until the last one has ended.
 */
export function intercept(): () => void {
  if (context.getStore() !== undefined) throw new Error('simulate cannot be called inside a simulation')
  if (!hasRealTimers())
    throw new Error(
      "simulate needs Node's real timers, and brings its own clock: turn off fake timers for this test",
    )
  if (simulations++ === 0) {
    patches.define(globalThis, simulationKey, { value: currentActor })
    for (const part of [
      interceptClocks,
      interceptRandom,
      interceptClearImmediate,
      interceptProcess,
      interceptWorkingDirectory,
      interceptOutput,
      interceptTimeoutSignals,
      interceptMonitors,
      interceptGlobals,
      interceptFiles,
      interceptWebCrypto,
      interceptSchemaRegistries,
      interceptIo,
      // The next three interceptors allow some of the network calls that `interceptIo` refuses. The patch
      // that is installed last sees a call first, so these three must come after `interceptIo`.
      interceptServers,
      interceptHttpClients,
      interceptForeignClients,
    ])
      part(patches)
    syncImports()
    hook.enable()
    stopWatchingLoops = watchForEndlessLoops()
  }
  return () => {
    assert.ok(simulations > 0, 'the interception was released more often than it was started')
    if (--simulations > 0) return
    stopWatchingLoops()
    hook.disable()
    context.disable()
    patches.undo()
    syncImports()
  }
}

/**
 * Whether `setTimeout` is Node's own function rather than a fake timer. Only a real timer creates an
 * asynchronous resource in Node.
 */
function hasRealTimers(): boolean {
  const types: string[] = []
  const probe = createHook({ init: (_, type) => void types.push(type) }).enable()
  clearTimeout(setTimeout(() => {}))
  probe.disable()
  return types.includes('Timeout')
}
