import type { Address, NodeId } from '../../../kernel/address.ts';
import type { AnyProcess, NodeDefinition } from '../../../kernel/process.ts';
import type { RecordedStep } from '../../../kernel/traces/recording.ts';
import { RecordingReplay } from '../../../kernel/traces/recording.ts';
import type { NodeStep, TraceStep } from '../../../kernel/traces/trace.ts';
import { VERSION } from '../../../kernel/version.ts';
import { isOfOtherVersion, type Stamp } from '../../../lab/scenarios/other-version.ts';

/**
 * Placeholder for the body of a message between two processes of one member. A recording stores only which step sent
 * such a message, so the body is unknown unless that step is re-executed.
 */
const NOT_RECORDED = { type: 'not recorded' } as const;

/**
 * Replays a member's recording, which may span a software upgrade. Steps recorded by another Coterie version are
 * re-executed as long as they produce the recorded effects. From the first mismatch until the member's next boot, steps
 * are only listed: returned as recorded, without being executed.
 */
export class MixedReplay {
  /** The Coterie version that recorded the current step. */
  stamp: Stamp = { writtenBy: VERSION };
  readonly #nodes: ReadonlyMap<NodeId, NodeDefinition>;
  /** Re-executes the recorded steps. Null while they cannot be re-executed and are returned as recorded. */
  #replay: RecordingReplay | null;
  /**
   * The address of the process that took each step so far. A recording identifies an internal message by the earlier
   * step that sent it, and this list gives that step's process.
   */
  readonly #processes: Address[] = [];
  #nowMs = 0;

  constructor(nodes: ReadonlyMap<NodeId, NodeDefinition>) {
    this.#nodes = nodes;
    this.#replay = new RecordingReplay(nodes);
  }

  get isListing(): boolean {
    return this.#replay === null;
  }

  onBoot({ writtenBy }: Stamp): void {
    this.stamp = writtenBy === undefined ? {} : { writtenBy };
    this.#replay ??= new RecordingReplay(this.#nodes);
  }

  process(at: Address): AnyProcess | undefined {
    return this.#replay?.process(at);
  }

  /** Returns a synthetic boot step for `node`, so that a trace can start at the step that the replay has reached. */
  begin(node: NodeId): NodeStep {
    return this.#replay?.begin(node) ?? { at: this.#nowMs, node, type: 'boot' };
  }

  next(recorded: RecordedStep | NodeStep): ReturnType<RecordingReplay['next']> {
    this.#nowMs = recorded.at;
    if (this.#replay !== null && !isOfOtherVersion(this.stamp)) return this.#replay.next(recorded);
    if ('process' in recorded) this.#processes.push(recorded.process);
    return { step: this.#executed(recorded) ?? this.#listed(recorded), divergence: null };
  }

  #executed(recorded: RecordedStep | NodeStep): TraceStep | null {
    try {
      const repeated = this.#replay?.next(recorded);
      if (repeated?.divergence === null) return repeated.step;
    } catch {
      // Another version's saved state can name classes or storages that this version lacks. Stop re-executing steps.
    }
    this.#replay = null;
    return null;
  }

  #listed(recorded: RecordedStep | NodeStep): TraceStep {
    if (!('process' in recorded)) return recorded;
    const { digest: _, event, ...step } = recorded;
    if (event.type !== 'sent') return { ...step, event, effects: [] };
    const from = this.#processes.at(-1 - event.stepsAgo) ?? step.process;
    return { ...step, event: { type: 'message', from, message: NOT_RECORDED }, effects: [] };
  }
}
