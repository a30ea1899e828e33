/** Properties of a node's timers and disk. Only the model checker shows those: in a simulation, the properties hold trivially. */
import { type Address, type NodeId, nodeOf, processOf } from '../kernel/address.ts';
import { equal } from '../kernel/data/equal.ts';
import type { AnyProcess, Timer } from '../kernel/process.ts';
import type { Invariant, ProcessClass, World } from '../kernel/spec.ts';

interface PendingTimer {
  readonly process: string;
  readonly timer: Timer;
  readonly minMs: number;
  readonly maxMs: number;
}

interface NodeState {
  readonly timers: readonly PendingTimer[];
  readonly records: ReadonlyMap<string, readonly unknown[]>;
  readonly unsynced: readonly unknown[];
}

type Inspectable = World & { nodeState(node: NodeId): NodeState };

const isInspectable = (world: World): world is Inspectable => 'nodeState' in world;

const typeOf = (timer: Timer): string => (typeof timer === 'string' ? timer : timer.type);

/** The synchronous entries assume that no message takes longer, as on the simulator's default network. */
export const DELAY_MS_MAX = 10;
/** The shortest timeout that no reply can miss. */
export const REPLY_MS: number = 2 * DELAY_MS_MAX + 1;

const timersOf = (world: Inspectable, at: Address): PendingTimer[] =>
  world.nodeState(nodeOf(at)).timers.filter(({ process }) => process === processOf(at));

/** Returns the longest duration of a class's pending timers of a type, such as the interval between heartbeats, or 0. */
export function intervalMs(world: World, kind: ProcessClass<AnyProcess>, type: string): number {
  if (!isInspectable(world)) return 0;
  const timers = world.all(kind).flatMap(([at]) => timersOf(world, at));
  return Math.max(0, ...timers.filter(({ timer }) => typeOf(timer) === type).map(({ maxMs }) => maxMs));
}

/**
 * The checker's messages take no time, and `timely` lets any timer wait for them. That is true only of a timeout that
 * respects the protocol's timing assumption, which this invariant states.
 * @param boundsOf  returns the shortest duration that is allowed, by type of timer
 */
export function timeoutsOfAtLeast<P extends AnyProcess>(
  kind: ProcessClass<P>,
  boundsOf: (process: P, world: World) => Readonly<Record<string, number>>,
): Invariant {
  return (world) => {
    if (!isInspectable(world)) return null;
    for (const [at, process] of world.all(kind)) {
      const bounds = boundsOf(process, world);
      for (const { timer, minMs } of timersOf(world, at)) {
        const boundMs = bounds[typeOf(timer)] ?? 0;
        if (minMs >= boundMs) continue;
        return `the timer '${typeOf(timer)}' of ${at} may fire after ${minMs} ms, but must wait at least ${boundMs} ms`;
      }
    }
    return null;
  };
}

/**
 * Whenever its writes are synced, a process would recover its durable fields from its records. This takes no crash, and
 * no later step that depends on what was lost.
 * @param blank  returns a process as it is before recovery
 */
export function recovers<P extends AnyProcess>(
  kind: ProcessClass<P>,
  blank: (running: P) => P,
  fields: readonly (keyof P & string)[],
): Invariant {
  return (world) => {
    if (!isInspectable(world)) return null;
    for (const [at, running] of world.all(kind)) {
      const { records, unsynced } = world.nodeState(nodeOf(at));
      if (unsynced.length > 0) continue;
      const recovered = blank(running);
      for (const record of records.get(processOf(at)) ?? []) recovered.onRecord(record);
      const lost = fields.find((field) => !equal(recovered[field], running[field]));
      if (lost !== undefined) return `after a crash, ${at} would not recover its '${lost}'`;
    }
    return null;
  };
}
