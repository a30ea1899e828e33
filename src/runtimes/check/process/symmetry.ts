import type { NodeId } from '../../../kernel/address.ts';
import { diff } from '../../../kernel/data/diff.ts';
import { print } from '../../../kernel/data/print.ts';
import type { Interner } from './intern.ts';
import type { WorldState } from './layout.ts';
import * as layout from './layout.ts';
import type { SystemOptions } from './options.ts';
import { type Renaming, renamed } from './rename.ts';
import type { TransitionCache } from './transition-cache.ts';

const PERMUTATIONS_MAX = 5_040;

/**
 * A permutation of the symmetric nodes, with lazily filled caches that map the id of a value, such as a node state or a
 * message, to the id of that value with the nodes renamed.
 */
interface Permutation {
  readonly renaming: Renaming;
  /** For each node index, the index of the node whose state moves there. */
  readonly sources: readonly number[];
  readonly states: number[];
  readonly messages: number[];
  readonly histories: number[];
  readonly inputs: readonly number[];
  readonly cuts: readonly number[];
}

/**
 * Symmetry reduction ("Symmetry and model checking": Emerson and Sistla; Ip and Dill, 1993). States that differ only by
 * a permutation of symmetric nodes, or by the order of `unordered` fields, are represented by the lexicographically
 * smallest of them.
 *
 * The reduction is sound only if processes and properties treat symmetric nodes alike. They may compare node names for
 * equality, but must not order them or compute with them.
 */
export class Symmetry<H> {
  readonly #cache: TransitionCache;
  readonly #histories: Interner<H>;
  readonly #permutations: readonly Permutation[];
  readonly #transpositions: readonly Permutation[];
  /**
   * Array reused by `representative`. It holds the permutations that tie for the lexicographically smallest node
   * states.
   */
  readonly #candidates: Permutation[] = [];
  readonly #unordered: ReadonlySet<string>;
  readonly #nodes: number;
  readonly #first: number;
  readonly #isFifo: boolean;

  constructor(cache: TransitionCache, histories: Interner<H>, options: SystemOptions) {
    const { symmetric = [], unordered = [], inputOrder = 'any' } = options;
    if (symmetric.length > 0 && inputOrder === 'listed' && cache.inputs.length > 0) {
      throw new Error("a symmetric model must accept its inputs in any order: remove inputOrder: 'listed'");
    }
    this.#cache = cache;
    this.#histories = histories;
    this.#unordered = new Set(unordered);
    this.#nodes = cache.nodes.length;
    this.#first = this.#nodes + layout.COUNTERS;
    this.#isFifo = options.network === 'fifo';
    const cuts = options.cuts ?? cache.nodes.map((node) => [node]);
    this.#permutations = renamingsOf(symmetric).map((renaming) => this.#buildPermutation(renaming, cuts));
    this.#transpositions = this.#permutations.filter(
      ({ sources }) => sources.filter((from, to) => from !== to).length === 2,
    );
  }

  /**
   * Returns the lexicographically smallest state that permuting the symmetric nodes can produce from `state`. Node
   * states are compared first, which is usually enough to pick the permutation.
   */
  representative(state: WorldState): WorldState {
    const candidates = this.#candidates;
    let count = 0;
    for (const permutation of this.#permutations) {
      const order = count === 0 ? -1 : this.#compareNodes(permutation, candidates[0] as Permutation, state);
      if (order > 0) continue;
      count = order < 0 ? 1 : count + 1;
      candidates[count - 1] = permutation;
    }
    let best = this.#permute(candidates[0] as Permutation, state);
    for (let way = 1; way < count; way += 1) {
      const whole = this.#permute(candidates[way] as Permutation, state);
      if (isLess(whole, best)) best = whole;
    }
    return best;
  }

  /**
   * For each swap of two symmetric nodes, returns `states` with those two nodes exchanged. Every permutation is a
   * sequence of such swaps, so checking the swaps is enough to check symmetry.
   */
  transposed(states: readonly WorldState[]): readonly (readonly WorldState[])[] {
    return this.#transpositions.map((permutation) => states.map((state) => this.#permute(permutation, state)));
  }

  /** Throws unless permuting the symmetric nodes in any initial state gives an initial state again. */
  verify(starts: readonly WorldState[]): void {
    const known = new Set(starts.map((state) => this.#permute(this.#permutations[0] as Permutation, state).join()));
    for (const permutation of this.#permutations) {
      for (const start of starts) {
        const moved = this.#permute(permutation, start);
        if (!known.has(moved.join())) throw new Error(this.#describeAsymmetry(start, moved));
      }
    }
  }

  #describeAsymmetry(start: WorldState, moved: WorldState): string {
    const plain = this.#permute(this.#permutations[0] as Permutation, start);
    const advice = 'list fields whose order is irrelevant in `unordered`, or remove the node from `symmetric`';
    for (const [index, node] of this.#cache.nodes.entries()) {
      const [one, other] = [plain[index], moved[index]].map((id) => this.#cache.states.get(id as number));
      const [change] = diff(one?.processes, other?.processes);
      if (change === undefined) continue;
      const values = `${print(change.before)} or ${print(change.after)}`;
      return `the nodes are not symmetric in the initial state: ${change.path} of ${node} could be ${values}; ${advice}`;
    }
    return `the nodes are not symmetric in the initial state: different messages are in flight to them; ${advice}`;
  }

  #compareNodes(one: Permutation, other: Permutation, state: WorldState): number {
    for (let index = 0; index < this.#nodes; index += 1) {
      const order = this.#nodeUnder(one, state, index) - this.#nodeUnder(other, state, index);
      if (order !== 0) return order;
    }
    return 0;
  }

  #permute(permutation: Permutation, state: WorldState): number[] {
    const moved = state.slice();
    let at = 0;
    for (; at < this.#nodes; at += 1) moved[at] = this.#nodeUnder(permutation, state, at);
    for (; at < this.#first; at += 1)
      moved[at] = this.#counterUnder(permutation, at - this.#nodes, state[at] as number);
    for (; at < state.length; at += 1) this.#insert(moved, at, this.#messageUnder(permutation, state[at] as number));
    return moved;
  }

  /**
   * Inserts `message` into the sorted in-flight messages of `moved` that lie before index `end`. In a FIFO network the
   * sort key is only the channel, so messages on one channel keep their order.
   */
  #insert(moved: number[], end: number, message: number): void {
    let at = end;
    const order = this.#orderOf(message);
    while (at > this.#first && this.#orderOf(moved[at - 1] as number) > order) {
      moved[at] = moved[at - 1] as number;
      at -= 1;
    }
    moved[at] = message;
  }

  #orderOf(message: number): number {
    return this.#isFifo ? this.#cache.channelOf(message) : message;
  }

  #counterUnder(permutation: Permutation, counter: number, value: number): number {
    if (counter === layout.CUT) return value === 0 ? 0 : (permutation.cuts[value - 1] as number) + 1;
    if (counter === layout.HISTORY) return this.#historyUnder(permutation, value);
    if (counter !== layout.INPUTS || value === 0) return value;
    let moved = 0;
    for (const [input, to] of permutation.inputs.entries()) if ((value & (1 << input)) !== 0) moved |= 1 << to;
    return moved;
  }

  #nodeUnder({ sources, states, renaming }: Permutation, state: WorldState, index: number): number {
    const id = state[sources[index] as number] as number;
    states[id] ??= this.#cache.states.id(this.#renamed(this.#cache.states.get(id), renaming));
    return states[id];
  }

  #messageUnder({ messages, renaming }: Permutation, id: number): number {
    messages[id] ??= this.#cache.messageId(this.#renamed(this.#cache.messages.get(id), renaming));
    return messages[id];
  }

  #historyUnder({ histories, renaming }: Permutation, id: number): number {
    if (this.#histories.size === 0) return 0;
    histories[id] ??= this.#histories.id(this.#renamed(this.#histories.get(id), renaming));
    return histories[id];
  }

  #renamed<T>(value: T, renaming: Renaming): T {
    return renamed(value, renaming, this.#unordered);
  }

  #buildPermutation(renaming: Renaming, cuts: readonly (readonly NodeId[])[]): Permutation {
    const { nodes, inputs } = this.#cache;
    const sources = nodes.map((node) => nodes.findIndex((other) => (renaming.get(other) ?? other) === node));
    const all = { states: [], messages: [], histories: [] };
    return {
      renaming,
      sources,
      ...all,
      inputs: matching(inputs, (input) => this.#renamed(input, renaming), 'inputs'),
      cuts: matching(
        cuts.map((side) => side.toSorted()),
        (side) => this.#renamed(side, renaming).sort(),
        'cuts',
      ),
    };
  }
}

/** For each item, returns the index of the item that equals `move(item)`. Throws if there is no such item. */
function matching<T>(items: readonly T[], move: (item: T) => T, what: string): number[] {
  const free = new Map(items.map((item, index) => [index, print(item)]));
  return items.map((item) => {
    const moved = print(move(item));
    for (const [index, text] of free) {
      if (text !== moved) continue;
      free.delete(index);
      return index;
    }
    throw new Error(
      `the ${what} are not symmetric: there is ${print(item)}, but not ${moved}, its counterpart with the symmetric nodes permuted; add the counterpart, or remove those nodes from 'symmetric'`,
    );
  });
}

function isLess(one: readonly number[], other: readonly number[]): boolean {
  for (let index = 0; index < one.length; index += 1) {
    const difference = (one[index] as number) - (other[index] as number);
    if (difference !== 0) return difference < 0;
  }
  return false;
}

/** Returns every permutation of the nodes within their groups. The identity comes first. */
function renamingsOf(groups: readonly (readonly NodeId[])[]): Renaming[] {
  let renamings: [NodeId, NodeId][][] = [[]];
  for (const group of groups) {
    const orders = permutationsOf(group);
    renamings = renamings.flatMap((pairs) =>
      orders.map((order) => [...pairs, ...group.map((node, index): [NodeId, NodeId] => [node, order[index] ?? node])]),
    );
    if (renamings.length > PERMUTATIONS_MAX) {
      throw new Error(
        `'symmetric' must allow at most ${PERMUTATIONS_MAX} permutations of the nodes: make the groups smaller`,
      );
    }
  }
  return renamings.map((pairs) => new Map(pairs));
}

export function permutationsOf<T>(items: readonly T[]): T[][] {
  if (items.length === 0) return [[]];
  return items.flatMap((item, index) => permutationsOf(items.toSpliced(index, 1)).map((rest) => [item, ...rest]));
}
