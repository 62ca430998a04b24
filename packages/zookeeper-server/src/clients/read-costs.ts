import { ByteReader, MalformedBytesError } from '@vivarium/bytes'
import { extensionOpCode, opCode, readMultiRequest } from '@vivarium/zookeeper-protocol'
import { reportPath } from '../activity/activity.ts'
import type { DataTree } from '../tree/data-tree.ts'
import type { Znode } from '../tree/znodes/znode.ts'
import { fullPageBytes } from './reads.ts'

/** A reply's header and a stat. */
const smallReplyBytes = 100
/** The length that precedes each name or path in a list. */
const lengthBytes = 4
/** A child with a shorter name costs as much time as one of this size. */
const minChildBytes = 32
/** The activity report is computed for each reader, and costs about as much as a listing of this size. */
const reportBytes = 128 * 1024
/** Counting a descendant costs about as much as this many bytes of a listing. */
const descendantBytes = 2
/** Counting stops here, so that an estimate stays cheap. A larger subtree counts as the whole tree. */
const maxCountedDescendants = 10_000

/**
 * Estimates the size of the reply to a read of session `sessionId`, whose request record is in `bytes` from `at`
 * to `end`. The size also stands for the read's cost.
 */
export function estimateReplyBytes(
  tree: DataTree,
  sessionId: bigint,
  code: number,
  bytes: Buffer,
  at: number,
  end: number,
): number {
  switch (code) {
    case opCode.getData: {
      const node = namedNode(tree, bytes, at, end)
      if (node !== undefined) return smallReplyBytes + node.dataLength
      return mayNameReport(bytes, at, end) ? reportBytes : smallReplyBytes
    }
    case opCode.getChildren:
    case opCode.getChildren2:
      return listingBytes(tree, namedNode(tree, bytes, at, end))
    case extensionOpCode.getChildrenPage:
      return Math.min(fullPageBytes, listingBytes(tree, namedNode(tree, bytes, at, end)))
    case opCode.multiRead:
      return multiReadBytes(tree, sessionId, new ByteReader(bytes, at, end))
    case opCode.getEphemerals: {
      const paths = tree.ephemeralsOf(sessionId)
      return smallReplyBytes + paths.size * (lengthBytes + (paths.values().next().value?.length ?? 0))
    }
    case opCode.getAllChildrenNumber: {
      const node = namedNode(tree, bytes, at, end)
      const count = node === undefined ? 0 : tree.nodes.descendantsOf(node, maxCountedDescendants)
      return smallReplyBytes + descendantBytes * (count < maxCountedDescendants ? count : tree.nodes.size)
    }
    case opCode.setWatches:
    case opCode.setWatches2:
      // Each path may come back in an event.
      return smallReplyBytes + 2 * (end - at)
    default:
      return smallReplyBytes
  }
}

/** Takes the name of the first child as typical. */
function listingBytes(tree: DataTree, node: Znode | undefined): number {
  if (node === undefined || node.childCount === 0) return smallReplyBytes
  const [first] = tree.nodes.childrenOf(node)
  const childBytes = Math.max(minChildBytes, lengthBytes + first!.pathBytes - node.pathBytes)
  return smallReplyBytes + node.childCount * childBytes
}

function multiReadBytes(tree: DataTree, sessionId: bigint, reader: ByteReader): number {
  let sum = smallReplyBytes
  try {
    for (const { type, body } of readMultiRequest(reader))
      sum += estimateReplyBytes(tree, sessionId, type, body, 0, body.length)
  } catch (error) {
    // A malformed request gets only an error code.
    if (!(error instanceof MalformedBytesError)) throw error
  }
  return sum
}

/** Returns the znode whose path begins the request. A malformed request names none. */
function namedNode(tree: DataTree, bytes: Buffer, at: number, end: number) {
  if (end - at < 4) return undefined
  const length = bytes.readInt32BE(at)
  if (length > end - at - 4) return undefined
  return length > 0 ? tree.nodes.getAt(bytes, at + 4, length) : tree.named('')
}

/** Whether the path begins like that of the activity report, which is computed for each reader. */
function mayNameReport(bytes: Buffer, at: number, end: number): boolean {
  return bytes.toString('latin1', at + 4, Math.min(end, at + 4 + reportPath.length)) === reportPath
}

/** Whether a request can be answered although the tree holds a part of a transaction. */
export function avoidsPartialTxn(
  tree: DataTree,
  code: number,
  bytes: Buffer,
  at: number,
  end: number,
): boolean {
  if (code === opCode.ping) return true
  if (!readsOfOneZnode.has(code) || end - at < 4) return false
  const length = bytes.readInt32BE(at)
  return (
    length > 0 && length <= end - at - 4 && tree.isUnaffected(bytes.toString('utf8', at + 4, at + 4 + length))
  )
}

const readsOfOneZnode: ReadonlySet<number> = new Set([
  opCode.exists,
  opCode.getData,
  opCode.getACL,
  opCode.getChildren,
  opCode.getChildren2,
])

/** Requests that take a few microseconds, apart from copying their bytes. */
export function isAlwaysCheap(code: number): boolean {
  return (
    code === opCode.getData ||
    code === opCode.setData ||
    code === opCode.exists ||
    code === opCode.create ||
    code === opCode.create2 ||
    code === opCode.delete ||
    code === opCode.ping
  )
}
