import { createInterface } from 'node:readline'
import type { Cluster, ConfigResource } from '@vivarium/kafka-client'
import type { CommandIo } from '../io.ts'
import { ToolError } from '../tool/tool-error.ts'

export const yesOption = {
  yes: { short: 'y', about: 'Make a change that deletes or compacts existing records, without asking.' },
} as const

/** Says which records a change of settings would cost. If there are any, it rejects unless the user agrees. */
export async function confirmLoss(
  cluster: Cluster,
  { owners, changes }: { owners: readonly ConfigResource[]; changes: Record<string, string | null> },
  { needsAnswer }: { needsAnswer: boolean },
  io: CommandIo,
): Promise<void> {
  const { describeLoss } = await import('@vivarium/jobs/internal')
  const loss = await describeLoss(cluster, owners, changes)
  if (loss === null) return
  io.stderr.write(`${loss}\n`)
  if (needsAnswer && !(await agrees(io)))
    throw new ToolError('Nothing has changed. If you mean this value, confirm it, or add --yes')
}

async function agrees({ stdin, stderr }: CommandIo): Promise<boolean> {
  if (!(stdin as NodeJS.ReadStream).isTTY) return false
  stderr.write('Continue? (y/n) ')
  using lines = createInterface({ input: stdin })
  for await (const line of lines) return /^y(es)?$/i.test(line.trim())
  return false
}
