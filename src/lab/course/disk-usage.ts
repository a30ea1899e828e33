import type { NodeId } from '../../kernel/address.ts';
import type { TraceStep } from '../../kernel/traces/trace.ts';
import { recordText } from '../external/reply.ts';

/** The size of each node's records. It reads each step of a growing trace once, so a test can ask after every step. */
export class DiskUsage {
  readonly #bytes = new Map<NodeId, number>();
  #stepsRead = 0;

  /** Returns the size after the last of `steps`. Records that are written but not yet synced count. */
  bytes(node: NodeId, steps: readonly TraceStep[]): number {
    for (const step of steps.slice(this.#stepsRead)) this.#apply(step);
    this.#stepsRead = steps.length;
    return this.#bytes.get(node) ?? 0;
  }

  #apply(step: TraceStep): void {
    if (!('process' in step)) {
      if (step.type === 'boot') this.#bytes.delete(step.node);
      return;
    }
    let bytes = this.#bytes.get(step.process) ?? 0;
    if (step.event.type === 'recover') bytes += sizeOf([step.event.record]);
    for (const effect of step.effects) {
      if (effect.type === 'persist') bytes += sizeOf([effect.record]);
      if (effect.type === 'checkpoint') bytes = sizeOf(effect.records);
    }
    this.#bytes.set(step.process, bytes);
  }
}

function sizeOf(records: readonly unknown[]): number {
  return Buffer.byteLength(records.map(recordText).join(''));
}
