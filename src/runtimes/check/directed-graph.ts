export interface DirectedEdge {
  readonly from: number;
  readonly to: number;
}

/** A directed graph whose nodes are the integers from 0 to `size - 1`. */
export interface DirectedGraph<E extends DirectedEdge> {
  readonly size: number;
  leaving(node: number): readonly E[];
}

/**
 * Finds the strongly connected components reachable from the roots. Every cycle lies within one component. This is an
 * iterative form of Tarjan's algorithm ("Depth-first search and linear graph algorithms", 1972).
 */
export function components<E extends DirectedEdge>(graph: DirectedGraph<E>, roots: Iterable<number>): number[][] {
  const index = new Int32Array(graph.size).fill(-1);
  const low = new Int32Array(graph.size);
  const isOpen = new Uint8Array(graph.size);
  const open: number[] = [];
  const path: { readonly node: number; readonly leaving: readonly E[]; next: number }[] = [];
  const found: number[][] = [];
  let visited = 0;
  const enter = (node: number): void => {
    index[node] = low[node] = visited++;
    isOpen[node] = 1;
    open.push(node);
    path.push({ node, leaving: graph.leaving(node), next: 0 });
  };
  const lower = (node: number, to: number): void => {
    if (to < (low[node] as number)) low[node] = to;
  };
  for (const root of roots) {
    if (index[root] === -1) enter(root);
    for (let top = path.at(-1); top !== undefined; top = path.at(-1)) {
      const { node } = top;
      const edge = top.leaving[top.next++];
      if (edge !== undefined) {
        if (index[edge.to] === -1) enter(edge.to);
        else if (isOpen[edge.to] === 1) lower(node, index[edge.to] as number);
        continue;
      }
      path.pop();
      const above = path.at(-1);
      if (above !== undefined) lower(above.node, low[node] as number);
      if (low[node] !== index[node]) continue;
      const component = open.splice(open.lastIndexOf(node));
      for (const member of component) isOpen[member] = 0;
      found.push(component);
    }
  }
  return found;
}

/**
 * Finds the shortest path from a node such that `mayTake` accepts every edge and `isLast` accepts the final edge.
 * Returns null if there is no such path.
 */
export function pathTo<E extends DirectedEdge>(
  graph: DirectedGraph<E>,
  from: number,
  isLast: (edge: E) => boolean,
  mayTake: (edge: E) => boolean = () => true,
): E[] | null {
  const reachedBy = new Map<number, E>();
  const queue = [from];
  for (const node of queue) {
    for (const edge of graph.leaving(node)) {
      if (!mayTake(edge)) continue;
      if (isLast(edge)) return [...tracePath(reachedBy, from, node), edge];
      if (edge.to === from || reachedBy.has(edge.to)) continue;
      reachedBy.set(edge.to, edge);
      queue.push(edge.to);
    }
  }
  return null;
}

function tracePath<E extends DirectedEdge>(reachedBy: ReadonlyMap<number, E>, from: number, to: number): E[] {
  const path: E[] = [];
  for (let node = to; node !== from;) {
    const edge = reachedBy.get(node) as E;
    path.push(edge);
    node = edge.from;
  }
  return path.reverse();
}
