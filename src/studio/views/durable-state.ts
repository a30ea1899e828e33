/** Finds out what the nodes that are down have on their disks. */
import { type Address, type NodeId, nodeOf } from '../../kernel/address.ts';
import type { TraceStep } from '../../kernel/traces/trace.ts';
import { TracedWorld } from '../../lab/scenarios/traced-world.ts';
import type { Scene } from '../runs/player.ts';
import type { Branch } from '../runs/run.ts';
import { recordsOf } from '../runs/world.ts';

/**
 * Returns the durable records of each process that is down, oldest first. A trace does not say which unsynced records a
 * crash loses, but it lists the records that a restart recovers. So this looks ahead to the restart. If the node stays
 * down, all that it has written counts as durable.
 *
 * @param scene  the state of the branch after its first `at` steps
 */
export function durableRecords(
  { trace: { steps } }: Pick<Branch, 'trace'>,
  at: number,
  scene: Scene,
): ReadonlyMap<Address, readonly unknown[]> {
  const down = downNodes(steps, at, scene);
  return new Map(down.flatMap((node) => [...(recoveredRecords(steps, at, node) ?? writtenRecords(scene, node))]));
}

/** Returns the processes that are down, after they have recovered their durable records and before they start. */
export function downWorld(branch: Pick<Branch, 'trace'>, at: number, scene: Scene): TracedWorld {
  const down = downNodes(branch.trace.steps, at, scene);
  const replay = scene.replay.copy();
  const { nowMs } = replay;
  for (const node of down) replay.take({ at: nowMs, node, type: 'boot' });
  for (const [process, records] of durableRecords(branch, at, scene))
    for (const record of records) replay.take({ at: nowMs, process, event: { type: 'recover', record }, choices: [] });
  const processes = new Map([...replay.processes()].filter(([process]) => down.includes(nodeOf(process))));
  return new TracedWorld({
    nowMs,
    processes: () => processes,
    process: (process) => processes.get(process),
    clockMs: (node) => replay.clockMs(node),
    during: (use) => replay.during(use),
  });
}

function downNodes(steps: readonly TraceStep[], at: number, { replay }: Scene): readonly NodeId[] {
  const crashed = new Set<NodeId>();
  for (const step of steps.slice(0, at)) if (isCrash(step)) crashed.add(step.node);
  return [...crashed].filter((node) => !replay.isUp(node));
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
