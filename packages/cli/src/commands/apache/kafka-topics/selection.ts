import { isSystemTopic } from '@vivarium/monitor/internal/system-topics'
import { counted, splitList } from '@vivarium/platform/internal/base'
import { topicFilter, withLiteralNames } from '../../../kafka-tools/topic-names.ts'
import type { Options } from '../../../tool/options.ts'
import type { Output } from '../../../tool/output.ts'
import { suggestion } from '../../../tool/suggestion.ts'
import { ToolError } from '../../../tool/tool.ts'

/**
 * Resolves the names and patterns of `vivarium topics`. Throws a ToolError if one of them matches nothing, so
 * that a command with a typo changes no topic.
 *
 * A change selects less than Apache's tool does. A plain name means only that topic, although
 * its dots would match any character. A pattern skips the system topics, unless `--internal` is given.
 */
export function selectTopics(options: Options, all: readonly string[], out: Output): string[] {
  const isChange = !options.has('describe')
  const selected = options.values('topic').flatMap(word => {
    const named = splitList(word, /[,|]/)
    const matching = all.filter(topicFilter(isChange ? withLiteralNames(word) : word, false))
    const isProtected = (name: string) =>
      isChange && !options.has('internal') && isSystemTopic(name) && !named.includes(name)
    const skipped = matching.filter(isProtected)
    if (skipped.length > 0)
      out.notice(
        `Skipping ${counted(skipped.length, 'system topic')}: ${skipped.join(', ')}. Add --internal to include system topics.`,
      )
    if (options.has('if-exists') || matching.length > skipped.length)
      return matching.filter(name => !isProtected(name))
    throw new ToolError(
      skipped.length > 0
        ? `${word} matches only system topics`
        : `Topic '${word}' does not exist as expected${suggestion(word, all)}`,
    )
  })
  return [...new Set(selected)].sort()
}
