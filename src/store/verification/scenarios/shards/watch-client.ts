import { address, type NodeId } from '../../../../kernel/address.ts';
import { assert } from '../../../../kernel/assert.ts';
import type { Simulation } from '../../../../runtimes/sim/simulation.ts';
import { toByteString } from '../../../api/byte-string.ts';
import type { Event, WatchCreate } from '../../../api/watch_pb.ts';
import { finish } from '../../../machine/mvcc/history-reader.ts';
import { REPLICA } from '../../../machine/process-names.ts';
import type { Watch, WatchPart } from '../../../machine/watch/watches.ts';
import { CoreReplica } from '../../../sharding/core/replica.ts';
import type { SequencerReply } from '../../../sharding/messages.ts';
import { type ProgressGoal, type RunJob, ShardedWatches } from '../../../sharding/watch/watches.ts';

const OPEN_TIMEOUT_MS = 5_000;

/** One response to a watch: the events of the revisions `from` to `through`. */
export interface WatchResponse {
  readonly from: number;
  readonly through: number;
  readonly events: readonly Event[];
  /** Highest revision for which a compaction had been requested. */
  readonly compacted: number;
}

export interface WatchServer {
  readonly core: CoreReplica;
  readonly watches: ShardedWatches;
}

export interface WatchedStore {
  readonly simulation: Simulation;
  /** Highest revision for which a compaction has been requested. */
  readonly compacted: number;
  runnerAt(node: NodeId): RunJob;
}

/** Serves watches on the simulated nodes with the watch engine of a real member, one per incarnation. */
export class WatchServers {
  readonly store: WatchedStore;
  readonly #servers = new WeakMap<CoreReplica, WatchServer>();

  constructor(store: WatchedStore) {
    this.store = store;
  }

  /** Returns null while the node cannot serve watches. */
  at(node: NodeId): WatchServer | null {
    const core = this.store.simulation.process(address(node, REPLICA));
    if (!(core instanceof CoreReplica) || core.catchUp.receiving !== null) return null;
    const server = this.#servers.get(core) ?? {
      core,
      watches: new ShardedWatches(core.machine, this.store.runnerAt(node)),
    };
    this.#servers.set(core, server);
    return server;
  }
}

/** The consumer of one watch. It reads only when it is woken, and resumes at whichever node it is moved to. */
export class WatchClient {
  readonly request: WatchCreate;
  readonly responses: WatchResponse[] = [];
  /** First revision not yet delivered. */
  next: number;
  cancellations = 0;
  /** Delay before each read, to model a slow consumer. */
  delayMs = 0;
  readonly #servers: WatchServers;
  /** The events received so far of a revision that is delivered in several parts. */
  #partial: Event[] = [];
  #goal: ProgressGoal | null = null;
  #open: (WatchServer & { readonly node: NodeId; readonly watch: Watch; isReading: boolean }) | null = null;

  constructor(servers: WatchServers, request: WatchCreate) {
    this.#servers = servers;
    this.request = request;
    this.next = request.startRevision;
  }

  get keys(): string[] {
    return this.responses.flatMap(({ events }) =>
      events.flatMap(({ kv }) => (kv === null ? [] : [toByteString(kv.key)])),
    );
  }

  /** The node that serves the watch, or null. */
  get node(): NodeId | null {
    const open = this.#open;
    return open !== null && this.#servers.at(open.node)?.core === open.core ? open.node : null;
  }

  get isServed(): boolean {
    return this.node !== null;
  }

  moveTo(node: NodeId): void {
    const server = this.#servers.at(node);
    if (server === null) return;
    if (!server.core.machine.isSharded) return this.#begin(node, server, null);
    this.#servers.store.runnerAt(node)<SequencerReply>({ type: 'position' }, OPEN_TIMEOUT_MS, (now) => {
      if (now !== null && this.#servers.at(node) === server) this.#begin(node, server, now);
    });
  }

  /** Requests a progress notification for a revision that the sequencer has assigned. */
  reach(revision: number): void {
    this.#goal = { revision, isLimit: false };
    this.#wake();
  }

  close(): void {
    this.#open?.watches.close(this.#open.watch);
    this.#open = null;
    this.#partial = [];
  }

  #begin(node: NodeId, server: WatchServer, now: SequencerReply | null): void {
    this.close();
    const request = { ...this.request, startRevision: this.next };
    const wake = (): void => this.#wake();
    const watch = now === null ? server.core.machine.openWatch(request, wake) : server.watches.open(request, wake, now);
    this.next = watch.nextRevision;
    this.#open = { ...server, node, watch, isReading: false };
    wake();
  }

  #wake(): void {
    const open = this.#open;
    this.#servers.store.simulation.after(this.delayMs, () => {
      if (open === null || open !== this.#open || open.isReading) return;
      if (!this.isServed) return this.close();
      const { core, watches, watch } = open;
      const goal = this.#goal;
      const then = (part: WatchPart): void => {
        open.isReading = false;
        if (open === this.#open) this.#onPart(part);
        if (!watch.isCaughtUp || goal !== this.#goal) this.#wake();
      };
      open.isReading = true;
      if (core.machine.isSharded) watches.read(watch, goal, then);
      else then(finish(core.machine.readWatch(watch)));
    });
  }

  #onPart(part: WatchPart): void {
    const { compacted } = this.#servers.store;
    if (part.type === 'compacted') {
      assert(
        this.next < part.compactRevision && part.compactRevision <= compacted,
        `a watch at revision ${this.next} must not be cancelled as compacted at ${part.compactRevision}`,
      );
      this.next = part.compactRevision;
      this.cancellations += 1;
      return this.close();
    }
    this.#partial.push(...part.events);
    if (part.isPartial) return;
    this.responses.push({ through: part.through, events: this.#partial.splice(0), from: this.next, compacted });
    this.next = part.through + 1;
  }
}
