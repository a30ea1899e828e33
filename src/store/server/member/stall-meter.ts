/**
 * Measures how long work has been waiting, including work that never finishes.
 *
 * Time is counted in ticks of the node, and not read from a clock. A process that is paused, or whose event loop is
 * blocked, misses its ticks, and so does not blame its disk.
 */
import type { Replica } from '../../../replication/replica.ts';
import { NODE_TICK_MS } from '../../../runtimes/host/tick.ts';
import type { MemberNode } from '../node.ts';

export interface Waits {
  /** Age of the oldest log record that is not durable. It also grows if the disk is only too slow for the load. */
  readonly logMs: number;
  /** Age of the oldest running flush. */
  readonly flushMs: number;
  /** The maximum of `logMs` and the age of any flush that blocks writes. Other flushes delay no client. */
  readonly diskMs: number;
  /** Age of the oldest command that is still being executed. */
  readonly commandMs: number;
}

export const NO_WAITS: Waits = { logMs: 0, flushMs: 0, diskMs: 0, commandMs: 0 };

export class StallMeter {
  #nowMs = 0;
  /** Log positions that are not durable yet: the last position of each tick that had new records, oldest first. */
  #unsynced: { readonly position: number; readonly atMs: number }[] = [];
  readonly #flushes = new TaskAges();
  readonly #commands = new TaskAges();

  /** Whether the last tick saw work whose age further ticks must measure. */
  get isMeasuring(): boolean {
    return this.#unsynced.length > 0 || this.#flushes.size > 0;
  }

  /** @param isReclaiming  whether flushes wait for a defragmentation, which is no fault of the disk */
  onTick(log: MemberNode['logPositions'], replicas: readonly Replica[], isReclaiming: boolean): Waits {
    this.#nowMs += NODE_TICK_MS;
    const logMs = this.#measureLog(log);
    const flushing = isReclaiming ? [] : replicas.filter(({ learner }) => learner.flushing);
    const flushes = this.#flushes.onTick(flushing, ({ learner }) => `${learner.lowWater} ${learner.bytesSinceBase}`);
    const awaited = flushes.filter(([replica]) => replica.learner.holdsBackCommands(replica));
    const executing = replicas.filter(({ learner }) => learner.commandsExecuted !== null);
    const commands = this.#commands.onTick(executing, ({ learner }) => `${learner.chosen} ${learner.commandsExecuted}`);
    return { logMs, flushMs: oldest(flushes), diskMs: Math.max(logMs, oldest(awaited)), commandMs: oldest(commands) };
  }

  #measureLog({ written, durable }: MemberNode['logPositions']): number {
    const unsynced = this.#unsynced.filter(({ position }) => position > durable);
    if (written > (unsynced.at(-1)?.position ?? durable)) unsynced.push({ position: written, atMs: this.#nowMs });
    this.#unsynced = unsynced;
    return this.#nowMs - (unsynced[0]?.atMs ?? this.#nowMs);
  }
}

type TaskAge = readonly [replica: Replica, ageMs: number];

/** Tracks the age of each replica's current task, such as a flush. A replica runs one such task at a time. */
class TaskAges {
  #tasks = new Map<Replica, { readonly id: string; readonly ageMs: number }>();

  get size(): number {
    return this.#tasks.size;
  }

  /** @param idOf  returns an id that differs between a replica's consecutive tasks */
  onTick(busy: readonly Replica[], idOf: (replica: Replica) => string): TaskAge[] {
    const tasks = busy.map((replica) => {
      const [id, known] = [idOf(replica), this.#tasks.get(replica)];
      return [replica, { id, ageMs: known?.id === id ? known.ageMs + NODE_TICK_MS : 0 }] as const;
    });
    this.#tasks = new Map(tasks);
    return tasks.map(([replica, { ageMs }]) => [replica, ageMs]);
  }
}

function oldest(tasks: readonly TaskAge[]): number {
  return tasks.reduce((longestMs, [, ageMs]) => Math.max(longestMs, ageMs), 0);
}
