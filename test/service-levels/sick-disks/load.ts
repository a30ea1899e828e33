/** A fixed-rate load that fills every buffer, with clients that first connect to the member with the faulty disk. */
import { mock } from 'node:test';
import { Random } from '../../../src/kernel/random.ts';
import { MemberChoice } from '../../../src/store/client/backends/member-choice.ts';
import { CALL_TIMEOUT_MS } from '../../../src/store/client/backends/native.ts';
import { RemoteBackend } from '../../../src/store/client/backends/remote.ts';
import { EmbeddedBackend } from '../../../src/store/embedded/member/embedded.ts';
import { BackedStore } from '../../../src/store/facade/backed-store.ts';
import type { Store } from '../../../src/store/facade/store.ts';
import type { RunningMember } from '../../../src/store/server/member/member.ts';
import { connectFrom } from '../../../src/store/simulated/client.ts';
import { SimulatedEndpoint } from '../../../src/store/simulated/grpc-transport.ts';
import { clientAddress } from '../../../src/store/simulated/member.ts';
import { MIB, type SickCluster } from './cluster.ts';

/** Clients that know a healthy member. The first two initially connect to the faulty member. */
export const ROAMING = ['native', 'gRPC', 'gRPC at a healthy member'] as const;
/** Clients that know only the faulty member. */
export const PINNED = ['pinned native', 'pinned gRPC', 'embedded'] as const;
export type ClientName = (typeof ROAMING)[number] | (typeof PINNED)[number];

export interface Sample {
  readonly client: ClientName;
  readonly operation: string;
  readonly startMs: number;
  /** Time at which the operation succeeded, or Infinity until then. */
  doneMs: number;
  error: Error | null;
}

const POLL_MS = 100;

export class Load {
  readonly samples: Sample[] = [];
  /** One entry for each lost lock. */
  readonly lostLocks: ClientName[] = [];
  readonly #cluster: SickCluster;
  readonly #random = new Random('load');
  #isStopped = false;

  /** Starts the load, and lets it warm up. The first of `members` will get the disk fault. */
  static async run<R>(
    cluster: SickCluster,
    members: readonly RunningMember[],
    mibPerSecond: number,
    body: (load: Load) => Promise<R>,
  ): Promise<R> {
    const load = new Load(cluster);
    const preference = preferAsRouter(members[0].name);
    try {
      load.#start(members, mibPerSecond);
      await cluster.sleep(3_000);
      return await body(load);
    } finally {
      load.#isStopped = true;
      preference.mock.restore();
    }
  }

  private constructor(cluster: SickCluster) {
    this.#cluster = cluster;
  }

  #start(members: readonly RunningMember[], mibPerSecond: number): void {
    const [sick, healthy] = members;
    const writer = this.#connectOverGrpc('writer', members.slice(-1));
    const bulk = this.#connectOverGrpc('bulk', members.slice(-1));
    const large = new Uint8Array(MIB - 200);
    if (mibPerSecond > 0)
      void this.#repeat(mibPerSecond, (turn) => bulk.put(`a/large/${turn % 64}`, large).catch(() => {}));
    const embedded = Object.assign(new EmbeddedBackend(sick), {
      clock: this.#cluster.clockOf(sick),
      isStandalone: false,
    });
    const stores: Record<ClientName, Store> = {
      native: this.#connect('native', sick, true),
      gRPC: this.#connectOverGrpc('grpc', members),
      'gRPC at a healthy member': this.#connectOverGrpc('healthy', [healthy]),
      'pinned native': this.#connect('pinned-native', sick, false),
      'pinned gRPC': this.#connectOverGrpc('pinned-grpc', [sick]),
      embedded: new BackedStore(embedded),
    };
    for (const [client, store] of Object.entries(stores)) this.#use(client, store, writer);
  }

  #use(client: ClientName, store: Store, writer: Store): void {
    const measure = (operation: string, perSecond: number, work: (turn: number) => Promise<unknown>) =>
      void this.#repeat(perSecond, (turn) => this.#measure(client, operation, work(turn)));
    measure('put', 2, () => store.put(`a/${client}`, 'x'));
    measure('get', 4, () => store.get(`a/${client}`));
    if (this.#cluster.isSharded)
      measure('transaction', 1, () =>
        store.transact(async (tx) => {
          tx.put(`k/${client}`, 'x');
          tx.put(`t/${client}`, 'x');
        }),
      );
    measure('watch', 1, this.#watch(`a/watched/${client}`, store, writer));
    measure('job', 0.5, this.#work(`a/${client}`, store));
    // Take the locks at different times, so that their renewals are staggered.
    for (const index of [0, 1, 2, 3, 4])
      void this.#cluster.sleep(index * 660).then(() => this.#hold(client, store, index));
  }

  /** Returns an operation that writes the key, and waits until the watch has seen that. */
  #watch(key: string, store: Store, writer: Store): () => Promise<void> {
    let seen = 0;
    void (async () => {
      for await (const { revision } of store.watch(key, { revision: 1 })) seen = revision;
    })();
    return async () => {
      const { revision } = await writer.put(key, 'x');
      while (seen < revision) await this.#cluster.sleep(POLL_MS);
    };
  }

  /** Returns an operation that adds a job, and waits until a worker has it. */
  #work(name: string, store: Store): (turn: number) => Promise<unknown> {
    const queue = store.queue(name);
    const waiting = new Map<number, () => void>();
    queue.work(async ({ value }) => waiting.get(value)?.(), { concurrency: 5, onError: () => {} });
    return (turn) => Promise.all([new Promise((resolve) => waiting.set(turn, resolve)), queue.add(turn)]);
  }

  async #hold(client: ClientName, store: Store, index: number): Promise<void> {
    const { signal } = await store.lock(`a/${client}/${index}`);
    signal.addEventListener('abort', () => this.lostLocks.push(client));
  }

  async #repeat(perSecond: number, start: (turn: number) => unknown): Promise<void> {
    for (let turn = 0; !this.#isStopped; turn += 1) {
      start(turn);
      await this.#cluster.sleep((1_000 / perSecond) * this.#random.between(0.5, 1.5));
    }
  }

  #measure(client: ClientName, operation: string, work: Promise<unknown>): void {
    const sample = { client, operation, startMs: this.#cluster.nowMs, doneMs: Number.POSITIVE_INFINITY, error: null };
    this.samples.push(sample);
    work.then(
      () => Object.assign(sample, { doneMs: this.#cluster.nowMs }),
      (error) => Object.assign(sample, { error }),
    );
  }

  #connect(machine: string, { name }: RunningMember, discover: boolean): Store {
    const settings = { addresses: [clientAddress(name)], discover, timeoutMs: CALL_TIMEOUT_MS, user: null };
    return connectFrom(this.#cluster.addMachine(machine), this.#cluster.initialMembers, settings);
  }

  #connectOverGrpc(machine: string, members: readonly RunningMember[]): Store {
    const incarnation = this.#cluster.addMachine(machine);
    const dial = (at: string) => new SimulatedEndpoint(at, at.split(':')[0], incarnation);
    const addresses = members.map(({ name }) => clientAddress(name));
    return new BackedStore(new RemoteBackend(addresses, dial, CALL_TIMEOUT_MS, incarnation.clock, null));
  }
}

/** Makes a native client use `member` as its router, which it otherwise chooses by a hash. */
function preferAsRouter(member: string) {
  const { shuffled } = MemberChoice.prototype;
  return mock.method(MemberChoice.prototype, 'shuffled', function (items, nameOf) {
    const isPreferred = (item) => Number(nameOf(item).startsWith(member));
    return shuffled.call(this, items, nameOf).sort((a, b) => isPreferred(b) - isPreferred(a));
  });
}
