import type { KeptOffsets } from './kept-topic-znode.ts'

/** The questions that the core asks about deleted topics, which `extensions/undelete/` may still keep. */
export interface TopicKeeper {
  readonly isEnabled: boolean
  isKept(topicId: string): Promise<boolean>
  isNeeded(topicId: string, name?: string): Promise<boolean>
  readonly reservations: { has(name: string): boolean }
  readonly store: { keepOffsets(topicId: string, group: KeptOffsets): Promise<void> }
  readonly deletions: {
    readonly isEmpty: boolean
    catchUp(): Promise<void>
    since(topic: string, timeMs: number): readonly { readonly topicId: string }[]
    has(topic: string, topicId: string): boolean
  }
}
