import { Graph, layout } from '@dagrejs/dagre'
import { Layers, Send, Users, Workflow } from 'lucide-preact'
import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks'
import type { FlowEdge, FlowMap, FlowNode } from '../../api/flow.ts'
import { count, rate } from '../format.ts'
import { isIdle, NodeName, nodeDetail } from './flow-node.tsx'
import { statusLabels } from './group-status.tsx'

const nodeSize = { width: 156, height: 52 }
/** The space between two columns grows with the window, within these limits. */
const minGap = 36
const maxGap = 260
const arrowLength = 8
const icons = { producer: Send, topic: Layers, group: Users, application: Workflow }

interface Point {
  x: number
  y: number
}

/**
 * Draws the data flow from left to right. Nodes show their metrics, and the width of an edge shows its rate.
 * Hovering over a node highlights its edges. The layout depends only on the graph's structure and the window
 * size, so nodes stay in place when metrics change.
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
  const ids = nodes.map(({ id }) => id).sort()
  const links = edges.map(({ from, to }) => [from, to] as const).sort()
  const graph = useMemo(() => fitted(ids, links, available), [JSON.stringify([ids, links]), available])
  const { width = 0, height = 0 } = graph.graph()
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
              graph.node(edge.from) as Point,
              graph.edge(edge.from, edge.to).points!,
              graph.node(edge.to) as Point,
            )}
            marker-end="url(#arrow)"
          />
        ))}
      </svg>
      {nodes.map(node => {
        const { x, y } = graph.node(node.id) as Point
        const Icon = icons[node.kind]
        return (
          <div
            key={node.id}
            class={`node ${node.kind} ${statusLabels[node.status ?? 'unknown'].state}`}
            style={boxAround(x, y)}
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
  if (node.lag !== undefined) return `lag ${count(node.lag)}`
  const written = edges.reduce(
    (sum, edge) => sum + (edge.from === node.id ? (edge.recordsPerSecond ?? 0) : 0),
    0,
  )
  const perSecond = node.kind === 'producer' ? written : node.recordsPerSecond
  return perSecond ? rate(perSecond) : nodeDetail(node)
}

function boxAround(x: number, y: number) {
  const { width, height } = nodeSize
  return {
    left: `${x - width / 2}px`,
    top: `${y - height / 2}px`,
    width: `${width}px`,
    height: `${height}px`,
  }
}

type Links = readonly (readonly [string, string])[]

/** Spreads the columns over the available width. */
function fitted(ids: readonly string[], links: Links, available: number) {
  const tight = laidOut(ids, links, minGap)
  const gaps = new Set(ids.map(id => tight.node(id).x)).size - 1
  const spare = available - tight.graph().width!
  if (gaps === 0 || spare <= 0) return tight
  return laidOut(ids, links, Math.min(maxGap, minGap + Math.floor(spare / gaps)))
}

function laidOut(ids: readonly string[], links: Links, gap: number) {
  const graph = new Graph().setGraph({
    rankdir: 'LR',
    nodesep: 20,
    edgesep: 0,
    ranksep: gap,
    marginx: 2,
    marginy: 2,
  })
  for (const id of ids) graph.setNode(id, { ...nodeSize })
  for (const [from, to] of links) graph.setEdge(from, to, {})
  layout(graph)
  return graph
}

/** Curves from the side of one node to the side of the other, through the bends of the layout. */
function pathOf(from: Point, points: readonly Point[], to: Point): string {
  const half = (Math.sign(to.x - from.x) * nodeSize.width) / 2
  // Edges that lead back would otherwise cover those that lead forward.
  const shift = half < 0 ? nodeSize.height / 4 : 0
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
