import { components, type DirectedEdge, type DirectedGraph, pathTo } from './directed-graph.ts';
import { type Graph, NOWHERE, UNFAIR } from './graph.ts';

/**
 * A counterexample to a liveness property: a path of state numbers (the stem), followed by a cycle that repeats
 * forever.
 */
export interface Lasso {
  readonly stem: readonly number[];
  /**
   * The steps that repeat forever, starting and ending in the last state of the stem. Empty if the run can stay in that
   * state forever, because fairness forces none of its actions to happen.
   */
  readonly cycle: readonly LassoStep[];
}

/**
 * A step in a liveness counterexample: the number of the state that it leads to, and the fairness class of its action
 * (see `Model.fairness`).
 */
export interface LassoStep {
  readonly number: number;
  readonly kind: number;
}

/**
 * Checks liveness: finds a weakly fair run that never satisfies the property, with the shortest stem. Null if none
 * exists.
 *
 * 1. Restrict the state graph to the states reachable without satisfying the property.
 * 2. Split that graph into strongly connected components. An infinite run eventually stays within one of them.
 * 3. A component has a fair run if it contains a step of every fairness class that is enabled in all of its states.
 *
 * Checking maximal components is enough. If a class is always enabled but never taken in a component, the same is true
 * in every subset of that component.
 */
export function findLasso<S, A>(graph: Graph<S, A>, property: string): Lasso | null {
  return new LassoSearch(graph, property).find();
}

const NONE = -1;

interface Edge extends DirectedEdge {
  readonly kind: number;
}

/** Searches the subgraph of states that do not satisfy the property. */
class LassoSearch<S, A> implements DirectedGraph<Edge> {
  readonly size: number;
  readonly #graph: Graph<S, A>;
  readonly #property: string;
  /**
   * For each state of the subgraph, the state from which the breadth-first search first reached it. An initial state is
   * its own parent.
   */
  readonly #parents: Int32Array;
  readonly #depths: Int32Array;
  /** Id of the strongly connected component of each state. */
  readonly #componentIds: Int32Array;

  constructor(graph: Graph<S, A>, property: string) {
    this.size = graph.size;
    this.#graph = graph;
    this.#property = property;
    this.#parents = new Int32Array(graph.size).fill(NONE);
    this.#depths = new Int32Array(graph.size);
    this.#componentIds = new Int32Array(graph.size).fill(NONE);
  }

  find(): Lasso | null {
    let best: { readonly states: readonly number[]; readonly entry: number } | null = null;
    for (const [component, states] of components(this, this.#reach()).entries()) {
      for (const state of states) this.#componentIds[state] = component;
      const entry = states.reduce((a, b) => (this.#depthOf(b) < this.#depthOf(a) ? b : a));
      const isCloser = best === null || this.#depthOf(entry) < this.#depthOf(best.entry);
      if (isCloser && this.#isFair(states)) best = { states, entry };
    }
    if (best === null) return null;
    const { states, entry } = best;
    return { stem: this.#stem(entry), cycle: states.length === 1 ? [] : this.#cycle(entry, states) };
  }

  leaving(state: number): Edge[] {
    const edges: Edge[] = [];
    for (let edge = this.#graph.begin(state); edge < this.#graph.end(state); edge += 1) {
      const to = this.#graph.target(edge);
      if (this.#isCandidate(to)) edges.push({ from: state, to, kind: this.#graph.kind(edge) });
    }
    return edges;
  }

  #isCandidate(state: number): boolean {
    return state !== NOWHERE && this.#graph.isSearched(state) && !this.#graph.meets(state, this.#property);
  }

  #depthOf(state: number): number {
    return this.#depths[state] as number;
  }

  /** Searches breadth-first from the initial states, through states that do not satisfy the property. */
  #reach(): number[] {
    const reached: number[] = [];
    const reach = (state: number, parent: number, depth: number): void => {
      if (this.#parents[state] !== NONE) return;
      this.#parents[state] = parent;
      this.#depths[state] = depth;
      reached.push(state);
    };
    for (const start of this.#graph.starts) if (this.#isCandidate(start)) reach(start, start, 0);
    for (const state of reached) for (const { to } of this.leaving(state)) reach(to, state, this.#depthOf(state) + 1);
    return reached;
  }

  #isFair(states: readonly number[]): boolean {
    const taken = new Set<number>();
    const everywhere = new Map<number, number>();
    for (const state of states) {
      for (const kind of this.#kindsFrom(state)) everywhere.set(kind, (everywhere.get(kind) ?? 0) + 1);
      for (const edge of this.leaving(state)) if (this.#staysInComponent(edge)) taken.add(edge.kind);
    }
    return [...everywhere].every(([kind, count]) => count < states.length || taken.has(kind));
  }

  #staysInComponent({ from, to }: Edge): boolean {
    return this.#componentIds[to] === this.#componentIds[from];
  }

  /** Returns the fairness classes (see `Model.fairness`) that have an enabled action in the given state. */
  #kindsFrom(state: number): Set<number> {
    const kinds = new Set<number>();
    for (let edge = this.#graph.begin(state); edge < this.#graph.end(state); edge += 1) {
      const kind = this.#graph.kind(edge);
      if (kind !== UNFAIR) kinds.add(kind);
    }
    return kinds;
  }

  #stem(entry: number): number[] {
    const stem = [entry];
    for (let state = entry; this.#parents[state] !== state;) {
      state = this.#parents[state] as number;
      stem.push(state);
    }
    return stem.reverse();
  }

  /**
   * Builds a cycle from the state `entry` that satisfies weak fairness. For each fairness class that is enabled in
   * `states`, the cycle includes a step of that class or visits a state in which the class is disabled.
   */
  #cycle(entry: number, states: readonly number[]): LassoStep[] {
    let needed = [...new Set(states.flatMap((state) => [...this.#kindsFrom(state)]))];
    const cycle: LassoStep[] = [];
    let at = entry;
    const goTo = (isLast: (edge: Edge) => boolean): void => {
      const path = pathTo(this, at, isLast, (edge) => this.#staysInComponent(edge));
      if (path === null)
        throw new Error(
          'bug in the model checker: cannot build a liveness counterexample, because no fair cycle was found in a strongly connected component that must contain one',
        );
      for (const { to, kind } of path) {
        needed = needed.filter((other) => other !== kind && this.#kindsFrom(to).has(other));
        cycle.push({ number: to, kind });
        at = to;
      }
    };
    const isStep = ({ to, kind }: Edge): boolean =>
      needed.includes(kind) || needed.some((other) => !this.#kindsFrom(to).has(other));
    while (needed.length > 0) goTo(isStep);
    if (at !== entry || cycle.length === 0) goTo(({ to }) => to === entry);
    return cycle;
  }
}
