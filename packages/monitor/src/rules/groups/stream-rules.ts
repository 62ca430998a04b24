import { roughDuration } from '@vivarium/platform/internal/base'
import { counted, type Rule, rule } from '../rule.ts'
import { listsOf } from './group-lists.ts'

export const streamRules: readonly Rule[] = [
  rule({
    name: 'LateRecordsDropped',
    when: 'a step of a stream application has dropped records as late within the last `withinSeconds` seconds (at most an hour), and the program has not taken them with `late`',
    severity: 'warning',
    thresholds: { withinSeconds: 3_600 },
    causes: [],
    impact: null,
    silencedBy: 'own process',
    topics: ({ groups }, { group }) => groups?.[group!]?.topicLags?.map(({ topic }) => topic) ?? [],
    advice:
      "The step's results lack these records. To count such records, give the step a longer grace. To load old data in any order, reset the application, and start it with untilEnd: true. The application's warnings name a late record.",
    find: ({ groups, wallMs }, { withinSeconds }) =>
      listsOf(groups).late.flatMap(({ group, late = [] }) =>
        late
          .filter(({ ts }) => wallMs - ts <= withinSeconds * 1000)
          .map(({ step, records, maxLateMs }) => ({
            labels: { group, step },
            summary: `Step ${step} of stream application ${group} has dropped ${counted(records, 'late record')}, up to ${roughDuration(maxLateMs)} behind its watermark`,
            value: records,
          })),
      ),
  }),
]
