/**
 * Counts distinct values in bounded space. A small set keeps the hash of every value, so its count is exact.
 * A larger set becomes a HyperLogLog sketch with 4,096 registers, whose standard error is 1.6 %. It uses
 * Ertl's estimator (2017), which needs no table to correct the bias of small counts.
 *
 * Like a quantile sketch, it is an immutable JSON value that does not depend on the order of its values.
 * Sketches are stored in changelogs, so the hash function and the constants below must never change.
 */
import { hash } from 'node:crypto'
import { partitionPoint } from '@vivarium/platform/internal/base'

export type DistinctSketch = HashSet | HyperLogLog

interface HashSet {
  /** In ascending order. */
  readonly hashes: readonly number[]
}

interface HyperLogLog {
  /** One character for each register: the highest rank of its hashes, plus `emptyRegister`. */
  readonly registers: string
  /** Kept here because every record needs it, while few records change a register. */
  readonly estimate: number
}

const maxHashes = 256
const registerCount = 4_096
/** A hash has 52 bits. The lowest 12 choose the register, and the others determine the rank. */
const rankBits = 40
const emptyRegister = '0'.charCodeAt(0)
/** Counting all registers again for each change would cost more than the rest of a record's processing. */
const histograms = new WeakMap<HyperLogLog, number[]>()

export function setOf(value: string): DistinctSketch {
  return { hashes: [Number.parseInt(hash('sha256', value, 'hex').slice(0, 13), 16)] }
}

export function sizeOf(sketch: DistinctSketch): number {
  return 'hashes' in sketch ? sketch.hashes.length : sketch.estimate
}

export function union(a: DistinctSketch, b: DistinctSketch): DistinctSketch {
  if ('hashes' in b) return 'hashes' in a ? addToSet(a, b.hashes) : addToRegisters(a, b.hashes)
  if ('hashes' in a) return addToRegisters(b, a.hashes)
  const registers = Buffer.from(a.registers, 'latin1')
  for (let i = 0; i < registerCount; i++) registers[i] = Math.max(registers[i]!, b.registers.charCodeAt(i))
  return fromRegisters(registers.toString('latin1'))
}

function addToSet({ hashes }: HashSet, added: readonly number[]): DistinctSketch {
  for (const hashed of added) {
    const at = partitionPoint(hashes.length, i => hashes[i]! < hashed)
    if (hashes[at] !== hashed) hashes = hashes.toSpliced(at, 0, hashed)
  }
  if (hashes.length <= maxHashes) return { hashes }
  return addToRegisters({ registers: '0'.repeat(registerCount), estimate: 0 }, hashes)
}

function addToRegisters(sketch: HyperLogLog, added: readonly number[]): HyperLogLog {
  for (const hashed of added) {
    const { registers } = sketch
    const at = hashed % registerCount
    const [rank, oldRank] = [rankOf(hashed), registers.charCodeAt(at) - emptyRegister]
    if (rank <= oldRank) continue
    const histogram = histograms.get(sketch) ?? histogramOf(registers)
    // The old sketch is rarely used again, so the new one takes over its histogram.
    histograms.delete(sketch)
    histogram[oldRank]!--
    histogram[rank]!++
    const register = String.fromCharCode(emptyRegister + rank)
    sketch = fromRegisters(registers.slice(0, at) + register + registers.slice(at + 1), histogram)
    histograms.set(sketch, histogram)
  }
  return sketch
}

/** The position of the first set bit, counted from 1. */
function rankOf(hashed: number): number {
  return rankBits - Math.floor(Math.log2(Math.max(1, Math.floor(hashed / registerCount))))
}

/** Counts the registers of each rank. */
function histogramOf(registers: string): number[] {
  const histogram = new Array<number>(rankBits + 1).fill(0)
  for (let i = 0; i < registerCount; i++) histogram[registers.charCodeAt(i) - emptyRegister]!++
  return histogram
}

function fromRegisters(registers: string, histogram = histogramOf(registers)): HyperLogLog {
  let sum = registerCount * sigma(histogram[0]! / registerCount)
  for (let rank = 1, weight = 0.5; rank <= rankBits; rank++, weight /= 2) sum += histogram[rank]! * weight
  const estimate = Math.round(registerCount ** 2 / (2 * Math.LN2 * sum))
  // The count must not fall when the set of hashes becomes a sketch.
  return { registers, estimate: Math.max(maxHashes + 1, estimate) }
}

/** Ertl's σ function, which weighs the share of empty registers. That share must be less than 1. */
function sigma(share: number): number {
  let sum = share
  for (let power = share * share, weight = 1; power > 0; power *= power, weight *= 2) sum += power * weight
  return sum
}
