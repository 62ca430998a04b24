import { Graph, layout } from '@dagrejs/dagre'
import { useMemo } from 'preact/hooks'
import type { FlowMap } from '../../api/flow.ts'
import { edgeFacts, isIdle, NodeName, nodeDetail } from './flow-node.tsx'

const nodeSize = { width: 148, height: 50 }
const labelSize = { width: 48, height: 34 }
const lineHeight = 18

interface Point {
  x: number
  y: number
}

/** The flow from left to right. The layout changes only with the shape of the graph, not with its numbers. */
export default function FlowDiagram({ nodes, edges }: Pick<FlowMap, 'nodes' | 'edges'>) {
  const ids = nodes.map(({ id }) => id).sort()
  const links = edges.map(({ from, to }) => [from, to] as const).sort()
  const graph = useMemo(() => laidOut(ids, links), [JSON.stringify([ids, links])])
  const { width = 0, height = 0 } = graph.graph()
  return (
    <div class="diagram" style={{ width: `${width}px`, height: `${height}px` }}>
      {/* The table below says the same in words. */}
      <svg width={width} height={height} aria-hidden="true">
        <marker
          id="arrow"
          viewBox="0 0 8 8"
          refX="8"
          refY="4"
          markerWidth="8"
          markerHeight="8"
          markerUnits="userSpaceOnUse"
          orient="auto"
        >
          <path d="M0 0l8 4l-8 4z" />
        </marker>
        {edges.map(edge => (
          <path
            key={`${edge.from} ${edge.to}`}
            class={isIdle(edge) ? 'edge idle' : 'edge'}
            d={pathOf(
              graph.node(edge.from) as Point,
              graph.edge(edge.from, edge.to).points!,
              graph.node(edge.to) as Point,
            )}
            marker-end="url(#arrow)"
          />
        ))}
        {edges.flatMap(edge => {
          const { x, y } = graph.edge(edge.from, edge.to) as Point
          return edgeFacts(edge).map((text, line) => (
            <text key={`${edge.from} ${edge.to} ${line}`} x={x} y={y + (line - 0.5) * lineHeight}>
              {text}
            </text>
          ))
        })}
      </svg>
      {nodes.map(node => {
        const { x, y } = graph.node(node.id) as Point
        return (
          <div key={node.id} class={`node ${node.kind}`} style={boxAround(x, y)}>
            <NodeName node={node} />
            <small class="soft">{nodeDetail(node)}</small>
          </div>
        )
      })}
    </div>
  )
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

function laidOut(ids: readonly string[], links: readonly (readonly [string, string])[]) {
  const graph = new Graph().setGraph({
    rankdir: 'LR',
    nodesep: 14,
    edgesep: 8,
    ranksep: 18,
    marginx: 2,
    marginy: 2,
  })
  for (const id of ids) graph.setNode(id, { ...nodeSize })
  for (const [from, to] of links) graph.setEdge(from, to, { ...labelSize, labelpos: 'c' })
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
    ...points.slice(1, -1),
    { x: to.x - half, y: to.y + shift },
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
