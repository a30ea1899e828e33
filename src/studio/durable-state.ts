/** Finds out what the nodes that are down have on their disks. */
import { type Address, type NodeId, nodeOf } from '../kernel/address.ts';
import type { Replay } from '../kernel/replay.ts';
import type { TraceStep } from '../kernel/trace.ts';
import type { Scene } from './player.ts';
import type { Branch } from './run.ts';
import { recordsOf } from './world.ts';

export interface DurableState {
  /** The durable records of each process that is down, oldest first. */
  readonly records: ReadonlyMap<Address, readonly unknown[]>;
  /** The system after the nodes that are down have recovered those records, and before they start. */
  readonly recovered: Replay;
  readonly down: readonly NodeId[];
}

/**
 * A trace does not say which unsynced records a crash loses, but it lists the records that a restart recovers. So this
 * looks ahead to the restart. If the node stays down, all that it has written counts as durable.
 *
 * @param scene  the state of the branch after its first `at` steps
 */
export function durableStateAt({ trace: { steps } }: Pick<Branch, 'trace'>, at: number, scene: Scene): DurableState {
  const { replay } = scene;
  const crashed = new Set(steps.slice(0, at).flatMap((step) => (isCrash(step) ? [step.node] : [])));
  const down = [...crashed].filter((node) => !replay.isUp(node));
  const records = new Map<Address, readonly unknown[]>();
  const recovered = replay.copy();
  for (const node of down) {
    recovered.take({ at: replay.nowMs, node, type: 'boot' });
    for (const [process, own] of recoveredRecords(steps, at, node) ?? writtenRecords(scene, node)) {
      records.set(process, own);
      for (const record of own)
        recovered.take({ at: replay.nowMs, process, event: { type: 'recover', record }, choices: [] });
    }
  }
  return { records, recovered, down };
}

function isCrash(step: TraceStep): step is Extract<TraceStep, { readonly type: 'crash' }> {
  return 'node' in step && step.type === 'crash';
}

/** Returns the records that a node recovers at its next boot, or null if it stays down. */
function recoveredRecords(steps: readonly TraceStep[], at: number, node: NodeId): Map<Address, unknown[]> | null {
  const boot = steps.findIndex(
    (step, row) => row >= at && 'node' in step && step.node === node && step.type === 'boot',
  );
  if (boot === -1) return null;
  const records = new Map<Address, unknown[]>();
  for (const step of steps.slice(boot + 1)) {
    if (isCrash(step) && step.node === node) break;
    if (!('process' in step) || nodeOf(step.process) !== node || step.event.type === 'start') continue;
    if (step.event.type !== 'recover') break;
    const own = records.get(step.process) ?? [];
    own.push(step.event.record);
    records.set(step.process, own);
  }
  return records;
}

function writtenRecords({ written }: Scene, node: NodeId): Map<Address, readonly unknown[]> {
  return new Map([...written].flatMap(([at, last]) => (nodeOf(at) === node ? [[at, recordsOf(last)]] : [])));
}
