import { type Address, type NodeId, nodeOf } from '../../kernel/address.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import { World } from '../../kernel/spec.ts';
import type { CheckedWorld } from '../../runtimes/check/process/world.ts';
import type { Statistics } from '../../runtimes/sim/statistics.ts';
import type { SimulatedWorld } from '../../runtimes/sim/world.ts';

/** Thrown when a property reads information that traces do not record. */
export class NotInTraceError extends Error {
  override readonly name = 'NotInTraceError';
}

/** The state of a system at one step of a replay. */
export interface ReplayView {
  readonly nowMs: number;
  processes(): Iterable<readonly [Address, AnyProcess]>;
  process(at: Address): AnyProcess | undefined;
  clockMs(node: NodeId): number;
  during<T>(use: () => T): T;
}

/**
 * Presents a replayed trace as the system state that properties inspect. It implements the interfaces of both the model
 * checker and the simulator, so properties written for either can be evaluated on a trace.
 */
export class TracedWorld extends World implements SimulatedWorld, CheckedWorld<unknown> {
  readonly seed = 0;
  readonly history: unknown;
  readonly #view: ReplayView;

  constructor(view: ReplayView, history: unknown = null) {
    super();
    this.#view = view;
    this.history = history;
  }

  get nowMs(): number {
    return this.#view.nowMs;
  }

  processes(): Iterable<readonly [Address, AnyProcess]> {
    return this.#view.processes();
  }

  process(at: Address): AnyProcess | undefined {
    return this.#view.process(at);
  }

  during<T>(use: () => T): T {
    return this.#view.during(use);
  }

  clockMs(node: NodeId): number {
    return this.#view.clockMs(node);
  }

  isUp(node: NodeId): boolean {
    return [...this.processes()].some(([at]) => nodeOf(at) === node);
  }

  isCorrupt(): boolean {
    return false;
  }

  get statistics(): Statistics {
    throw new NotInTraceError(
      "a property read the simulator's statistics, which are not available when replaying a trace",
    );
  }
}
