import type {
  Address,
  AnyProcess,
  Departing,
  MemoryStorage,
  Message,
  Offspring,
  SentMessage,
  Timer,
  Writing,
} from '../../../kernel/index.ts';

/** Holds all of a node between two events. It is plain data that never changes: a step makes a new one. */
export interface NodeState {
  /** Its clock shows this. */
  readonly now: number;
  readonly up: boolean;
  /** Counts its starts; null if its definition does not ask, so that states do not differ by it. */
  readonly lives: number | null;
  /** Holds the processes by name; there are none while the node is down. */
  readonly processes: ReadonlyMap<string, AnyProcess>;
  /** They are in the order in which they were set, as far as that can matter. */
  readonly timers: readonly SetTimer[];
  /** These are under way between processes of the node. */
  readonly local: readonly SentMessage[];
  readonly records: ReadonlyMap<string, readonly unknown[]>;
  /** These were written to the log, in order, and the disk does not hold them yet. */
  readonly unsynced: readonly Unsynced[];
  /** These have to wait until so many of those are durable; they are in order for each process. */
  readonly held: readonly Held[];
  /** The disk has not completed these flushes; they are in order. */
  readonly flushes: readonly Flush[];
  /** Holds each storage by the name of its process. */
  readonly storages: ReadonlyMap<string, MemoryStorage>;
  /** Is there while a node is up whose definition spawns. */
  readonly offspring?: Offspring;
  /** Each process of such a node waits for so many entries of the log, which need not be its own. */
  readonly written?: ReadonlyMap<string, number>;
}

export interface SetTimer {
  readonly process: string;
  readonly timer: Timer;
  readonly minMs: number;
  readonly maxMs: number;
  /** The clock shows at least this when it fires; 0 if clocks stand still. */
  readonly dueMs: number;
}

export interface Unsynced {
  readonly process: string;
  readonly entry: Writing;
}

export interface Held {
  readonly process: string;
  readonly after: number;
  readonly effect: Departing;
}

export interface Flush {
  /** The storage of a spawned process has this name. */
  readonly storage?: string;
  readonly process: string;
  readonly done: Message;
}

/** An observer outside sees these of a run. */
export type Seen =
  | { readonly type: 'input'; readonly to: Address; readonly message: Message }
  | { readonly type: 'output'; readonly at: Address; readonly output: unknown }
  /** No process of the model has this address. */
  | {
      readonly type: 'departed';
      readonly message: SentMessage;
      /** @deprecated Use `message`. */
      readonly envelope?: SentMessage;
    };

export const NEVER_BOOTED: NodeState = {
  now: 0,
  up: false,
  lives: 0,
  processes: new Map(),
  timers: [],
  local: [],
  records: new Map(),
  unsynced: [],
  held: [],
  flushes: [],
  storages: new Map(),
};

/**
 * Puts timers in an order that depends only on what can still matter: those that may fire in either order come sorted
 * by name. (It is the lexicographic normal form of a partially commutative word.)
 */
export function inNormalOrder(timers: readonly SetTimer[], nameOf: (timer: SetTimer) => string): readonly SetTimer[] {
  if (timers.length < 2) return timers;
  const left = timers.map((timer) => ({ timer, name: nameOf(timer) }));
  const ordered: SetTimer[] = [];
  while (left.length > 0) {
    let best = -1;
    for (const [index, entry] of left.entries()) {
      const free = left
        .slice(0, index)
        .every(({ timer }) => !firesBefore(timer, entry.timer) && !firesBefore(entry.timer, timer));
      if (free && (best === -1 || entry.name < (left[best]?.name ?? ''))) best = index;
    }
    const [next] = left.splice(best, 1);
    if (next !== undefined) ordered.push(next.timer);
  }
  return ordered;
}

/** Tells whether a timer set earlier is over before one set later can fire. */
export function firesBefore(earlier: SetTimer, later: SetTimer): boolean {
  return earlier.process === later.process && earlier.maxMs <= later.minMs;
}
