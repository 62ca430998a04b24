/**
 * Decides which tests of servers share a process. In a process of its own, a test file spends more than half
 * of its CPU time on loading the servers' code and on running that code before it is optimised.
 */
import { dirname, sep } from 'node:path'

/** Larger batches save little more, and leave cores idle at the end of a run. */
const maxBatchFiles = 12

/** In a shared process, top-level hooks would apply to all files, and changes to the process would last. */
const needsOwnProcess = [
  /^(before|after)(Each)?\(|^(const .*)?await /m,
  /\bprocess\.(?!platform|execPath|pid|kill|getuid)|\bglobalThis\b|\bregisterHooks\b|\bsetDefaultCA/,
  // When such a mock ends, time goes backwards for the clocks of the other files, which then stall until it has caught up.
  /\bmock\.method\(performance\b/,
]
/** These packages, or the helpers of their tests, do the same. */
const neverShared = /^packages.(cli|kafkajs|platform|testing)$/

export interface Batch {
  files: string[]
  /** If false, the files run one after another, each in its own process. */
  isShared: boolean
}

/** A batch holds files of one package, because those load the same code. The largest batches come first. */
export function batchesOf(files: readonly string[], sourceOf: (file: string) => string): Batch[] {
  const batches: Batch[] = []
  for (const [owner, ofPackage] of Map.groupBy(files, file => dirname(file).split(sep, 2).join(sep))) {
    const canShare = (file: string) =>
      owner.startsWith('packages') &&
      !neverShared.test(owner) &&
      !needsOwnProcess.some(pattern => pattern.test(sourceOf(file)))
    for (const [isShared, alike] of Map.groupBy(ofPackage, canShare))
      for (const share of divide(alike, Math.ceil(alike.length / maxBatchFiles)))
        batches.push({ files: share, isShared })
  }
  return batches.sort((a, b) => b.files.length - a.files.length)
}

/** Deals the files out in turn, so that each share gets a part of every folder. */
export function divide(files: readonly string[], shareCount: number): string[][] {
  return Array.from({ length: shareCount }, (_, turn) =>
    files.filter((_, index) => index % shareCount === turn),
  )
}
