/**
 * The format of the metadata that members commit with each offset: the number of partitions that the topic
 * had when the group began to read it. Later members use this number to tell which partitions have been added
 * since.
 */
const text = /^began with (\d{1,9}) partitions(?:$|; )/

export function encodeBeginning(partitions: number | null): string {
  return partitions === null ? '' : `began with ${partitions} partitions`
}

/** Returns null for the metadata of other clients. */
export function decodeBeginning(metadata = ''): number | null {
  const match = text.exec(metadata)
  return match === null ? null : Number(match[1])
}
