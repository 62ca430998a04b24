import { z } from 'zod'

export const election = z
  .strictObject({
    /**
     * An `unclean` election makes an out-of-sync replica the leader of an offline partition. Records that
     * this replica lacks are lost.
     */
    type: z.enum(['preferred', 'unclean']),
    /**
     * If `topic` is missing, the election covers the whole cluster. If only `partition` is missing, it covers
     * the whole topic.
     */
    topic: z.string().min(1).optional(),
    partition: z.number().int().min(0).optional(),
  })
  .refine(({ topic, partition }) => partition === undefined || topic !== undefined, {
    path: ['topic'],
    error: 'is missing: a partition needs its topic',
  })
  .refine(({ type, partition }) => type !== 'unclean' || partition !== undefined, {
    path: ['partition'],
    error: 'is missing: an unclean election can lose records, so it takes one partition at a time',
  })
export type Election = z.output<typeof election>

export interface ElectionResult {
  /** The number of partitions that got a new leader. `failed` counts the partitions whose election failed. */
  elected: number
  failed: number
  /** The first 20 errors. */
  errors: string[]
}
