/** A cluster may be Kafka without ZooKeeper, or an ensemble without Kafka. */
export type Part = 'Kafka' | 'ZooKeeper'

/** The first segments of the paths, of pages and below /api, that are about each part. */
const sections: Readonly<Record<Part, readonly string[]>> = {
  Kafka: [
    'brokers',
    'topics',
    'deleted-topics',
    'groups',
    'flow',
    'schemas',
    'streams',
    'access',
    'lag',
    'moves',
    'elections',
    'remarks',
  ],
  ZooKeeper: ['zookeeper', 'znodes'],
}

export function isAbout(part: Part | undefined, path: string): boolean {
  return part !== undefined && sections[part].includes(path.replace(/^\/(api\/)?/, '').split('/')[0]!)
}
