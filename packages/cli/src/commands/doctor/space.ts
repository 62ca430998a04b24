import { type Finding, ok, problem, warning } from './finding.ts'

export interface Space {
  totalBytes: number
  freeBytes: number
}

/** Assesses the free disk space of a directory. */
export function examineSpace(subject: string, { totalBytes, freeBytes }: Space): Finding {
  const freeShare = totalBytes === 0 ? 1 : freeBytes / totalBytes
  const free = `${(freeBytes / 1024 ** 3).toFixed(1)} GB (${Math.round(freeShare * 100)} %) of the disk is free`
  if (freeShare < 0.05)
    return problem(subject, free, 'free some space now: a server stops when its disk is full')
  if (freeShare < 0.15) return warning(subject, free, 'shorten the retention of large topics, or add disks')
  return ok(subject, free)
}
