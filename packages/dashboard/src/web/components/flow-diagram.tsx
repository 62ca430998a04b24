import { Layers, Send, Users, Workflow } from 'lucide-preact'
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { FlowEdge, FlowMap, FlowNode } from '../../api/flow.ts'
import { type FlowStructure, layOutFlow, linkKey, minNodeHeight, type Point } from '../flow-layout.ts'
import { countAtLeast, rate } from '../format.ts'
import { isStale } from '../live.ts'
import { isIdle, NodeName, nodeDetail } from './flow-node.tsx'
import { statusLabels } from './group-status.tsx'

const arrowLength = 8
const icons = { producer: Send, topic: Layers, group: Users, application: Workflow }

/**
 * Draws the data flow from left to right. Nodes show their metrics, and the width of an edge shows its rate.
 * Hovering over a node highlights its edges.
 */
export default function FlowDiagram({ nodes, edges }: Pick<FlowMap, 'nodes' | 'edges'>) {
  const element = useRef<HTMLDivElement>(null)
  const [available, setAvailable] = useState(0)
  const [pointed, setPointed] = useState<string | null>(null)
  useLayoutEffect(() => {
    const observer = new ResizeObserver(([entry]) => setAvailable(Math.floor(entry!.contentRect.width)))
    observer.observe(element.current!.parentElement!)
    return () => observer.disconnect()
  }, [])
  const structure = structureOf(nodes, edges)
  const { width, height, nodeWidth, nodeHeight, centers, routes } = useMemo(
    () => layOutFlow(structure, available),
    [JSON.stringify(structure), available],
  )
  const highestRate = Math.max(1, ...edges.map(({ recordsPerSecond }) => recordsPerSecond ?? 0))
  const emphasisOf = ({ from, to }: FlowEdge) => {
    if (pointed === null) return ''
    return from === pointed || to === pointed ? 'pointed' : 'faded'
  }
  return (
    <div ref={element} class="diagram" style={{ width: `${width}px`, height: `${height}px` }}>
      {/* The table below says the same in words. */}
      <svg width={width} height={height} aria-hidden="true">
        <marker
          id="arrow"
          viewBox="0 0 8 8"
          refX="1"
          refY="4"
          markerWidth="9"
          markerHeight="9"
          markerUnits="userSpaceOnUse"
          orient="auto"
        >
          <path d="M0 0l8 4l-8 4z" />
        </marker>
        {edges.map(edge => (
          <path
            key={`${edge.from} ${edge.to}`}
            class={`edge ${isIdle(edge) ? 'idle' : ''} ${emphasisOf(edge)}`}
            stroke-width={1 + 2.5 * Math.sqrt((edge.recordsPerSecond ?? 0) / highestRate)}
            d={pathOf(
              centers.get(edge.from)!,
              routes.get(linkKey(edge.from, edge.to))!,
              centers.get(edge.to)!,
              nodeWidth,
            )}
            marker-end="url(#arrow)"
          />
        ))}
      </svg>
      {nodes.map(node => {
        const Icon = icons[node.kind]
        return (
          <div
            key={node.id}
            class={`node ${node.kind} ${statusLabels[(!isStale.value && node.status) || 'unknown'].state}`}
            style={boxAround(centers.get(node.id)!, nodeWidth, nodeHeight)}
            title={nodeDetail(node)}
            onPointerEnter={() => setPointed(node.id)}
            onPointerLeave={() => setPointed(null)}
            onFocusIn={() => setPointed(node.id)}
            onFocusOut={() => setPointed(null)}
          >
            <Icon />
            <NodeName node={node} />
            <small class="soft">{figureOf(node, edges)}</small>
          </div>
        )
      })}
    </div>
  )
}

function figureOf(node: FlowNode, edges: readonly FlowEdge[]): string {
  const isPartial = node.isPartial || edges.some(edge => edge.to === node.id && edge.isPartial)
  if (node.lag !== undefined) return `lag ${countAtLeast(node.lag, isPartial)}`
  const written = edges.reduce(
    (sum, edge) => sum + (edge.from === node.id ? (edge.recordsPerSecond ?? 0) : 0),
    0,
  )
  const perSecond = node.kind === 'producer' ? written : node.recordsPerSecond
  return perSecond ? rate(perSecond) : nodeDetail(node)
}

function boxAround({ x, y }: Point, width: number, height: number) {
  return {
    left: `${x - width / 2}px`,
    top: `${y - height / 2}px`,
    width: `${width}px`,
    height: `${height}px`,
  }
}

/** Returns what the layout depends on, in an order that does not change with the rates. */
function structureOf(nodes: readonly FlowNode[], edges: readonly FlowEdge[]): FlowStructure {
  return {
    nodes: nodes
      .toSorted((a, b) => (a.id < b.id ? -1 : 1))
      .map(({ id, name, kind, recordsPerSecond }) => ({
        id,
        name,
        isProducer: kind === 'producer',
        hasTraffic: (recordsPerSecond ?? 0) > 0,
      })),
    links: edges.map(({ from, to }) => [from, to] as const).sort(),
  }
}

/** Curves from the side of one node to the side of the other, through the bends of the layout. */
function pathOf(from: Point, points: readonly Point[], to: Point, nodeWidth: number): string {
  const half = (Math.sign(to.x - from.x) * nodeWidth) / 2
  // Edges that lead back would otherwise cover those that lead forward.
  const shift = half < 0 ? minNodeHeight / 4 : 0
  const way = [
    { x: from.x + half, y: from.y + shift },
    // The points of an edge alternate between the gaps and the columns of the diagram. Replace each point in
    // a column with a horizontal segment as wide as a node, so that the edge passes between the column's
    // nodes.
    ...points
      .slice(1, -1)
      .filter((_, at) => at % 2 === 1)
      .flatMap(({ x, y }) => [
        { x: x - half, y },
        { x: x + half, y },
      ]),
    { x: to.x - half - Math.sign(half) * arrowLength, y: to.y + shift },
  ]
  return way
    .map(({ x, y }, at) => {
      const before = way[at - 1]
      if (before === undefined) return `M${x} ${y}`
      const middle = (before.x + x) / 2
      return `C${middle} ${before.y} ${middle} ${y} ${x} ${y}`
    })
    .join('')
}
