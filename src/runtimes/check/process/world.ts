import { type Address, type NodeId, nodeOf, processOf } from '../../../kernel/address.ts';
import type { AnyProcess } from '../../../kernel/process.ts';
import { World } from '../../../kernel/spec.ts';
import { MemoryStorage } from '../../../kernel/storage/memory-storage.ts';
import { withStorages } from '../../../kernel/storage/own-storage.ts';
import type { WorldState } from './layout.ts';
import type { NodeState } from './node-state.ts';
import type { TransitionCache } from './transition-cache.ts';

/** The view of one state that a property receives: the processes, and the value of the history variable. */
export interface CheckedWorld<H> extends World {
  readonly history: H;
}

export class StateView<H> extends World implements CheckedWorld<H> {
  readonly #cache: TransitionCache;
  readonly #state: WorldState;
  readonly history: H;

  constructor(cache: TransitionCache, state: WorldState, history: H) {
    super();
    this.#cache = cache;
    this.#state = state;
    this.history = history;
  }

  processes(): Iterable<readonly [Address, AnyProcess]> {
    const found: (readonly [Address, AnyProcess])[] = [];
    for (let index = 0; index < this.#cache.nodes.length; index += 1) {
      for (const entry of this.#cache.processesOf(index, this.#state[index] as number)) found.push(entry);
    }
    return found;
  }

  process(at: Address): AnyProcess | undefined {
    return this.nodeState(nodeOf(at))?.processes.get(processOf(at));
  }

  /**
   * Calls `use`. For the duration of the call, reading a process's storage returns the content that it has in this
   * model state.
   */
  during<T>(use: () => T): T {
    return withStorages(
      (owner) => this.nodeState(nodeOf(owner))?.storages.get(processOf(owner)) ?? new MemoryStorage(),
      use,
    );
  }

  /** Returns a node's timers and disk, which the catalogue's specifications judge. */
  nodeState(node: NodeId): NodeState | undefined {
    const index = this.#cache.indexOf(node);
    return index === undefined ? undefined : this.#cache.states.get(this.#state[index] as number);
  }
}
