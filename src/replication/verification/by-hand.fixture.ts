import { Journal } from '../../../test/simulation/group.ts';
import {
  type Address,
  type AnyProcess,
  address,
  clone,
  encode,
  MemoryStorage,
  type Message,
  type NodeDefinition,
  nodeOf,
  processOf,
  step,
} from '../../exports/kernel.ts';
import { Node, type Runtime } from '../../kernel/node.ts';
import { membershipOf } from '../membership/membership.ts';
import type { Command, PaxosMessage } from '../messages.ts';
import { DEFAULT_LIMITS, DEFAULT_TIMING, type Limits } from '../options.ts';
import { Replica } from '../replica.ts';
import { SessionClient } from '../sessions/session-client.ts';
import type { CallOutcome } from '../sessions/session-messages.ts';

export interface SentMessage {
  readonly from: Address;
  readonly to: Address;
  readonly message: PaxosMessage;
}

interface HandNode {
  readonly node: Node;
  readonly storage: MemoryStorage;
  readonly records: Map<string, readonly unknown[]>;
  flushes: Message[];
  incarnations: number;
  offsetMs: number;
}

interface Due {
  readonly node: string;
  readonly process: string;
  readonly timer: string;
}

const OUTSIDE = address('outside', 'client');
const LEASES_ARE_OVER_MS = 5_000;
const HEARTBEAT_MS = 100;
const ROUNDS_MAX = 10_000;

/**
 * A replica group in which the test triggers every message, timer, flush and crash, for schedules that random faults
 * rarely reach. Records are durable at once. A sent message stays on the network until it is delivered or removed.
 */
export class HandGroup {
  nowMs = 0;
  network: SentMessage[] = [];
  readonly outcomes: CallOutcome[] = [];
  readonly #names: readonly string[];
  readonly #limits: Limits;
  readonly #nodes = new Map<string, HandNode>();
  readonly #replica: typeof Replica;
  readonly #machine: typeof Journal;
  /** For each new leader, the time at which its wait for earlier leases ends. */
  readonly #waits = new Map<string, number>();
  #due: Due[] = [];

  constructor(
    names: string,
    limits: Partial<Limits> = {},
    replica: typeof Replica = Replica,
    machine: typeof Journal = Journal,
  ) {
    this.#machine = machine;
    this.#replica = replica;
    this.#names = [...names];
    this.#limits = { ...DEFAULT_LIMITS, ...limits };
    for (const name of names) {
      const node = new Node(name, this.#runtimeOf(name));
      const storage = new MemoryStorage();
      this.#nodes.set(name, { node, storage, records: new Map(), flushes: [], incarnations: 0, offsetMs: 0 });
      this.boot(name);
    }
  }

  replica(name: string): Replica {
    const process = this.#node(name).node.residents.get('replica')?.process;
    if (!(process instanceof Replica)) throw new Error(`${name} is down`);
    return process;
  }

  journal(name: string): unknown[] {
    const { node, storage } = this.#node(name);
    return node.residents.size > 0 ? new Journal(storage).read() : [];
  }

  setClockAhead(name: string, ms: number): void {
    this.#node(name).offsetMs = ms;
  }

  boot(name: string, { forceNewCluster }: { readonly forceNewCluster: boolean } = { forceNewCluster: false }): void {
    const hand = this.#node(name);
    const { node, storage, records } = hand;
    hand.flushes = [];
    hand.incarnations += 1;
    node.boot(this.#definition(forceNewCluster), {
      life: () => hand.incarnations,
      storage: () => storage,
      records: clone(records),
    });
    for (const resident of [...node.residents.values()]) node.give(resident, { type: 'start' });
  }

  #definition(forceNewCluster: boolean): NodeDefinition {
    return ({ node, life, storage: storageOf }) => {
      const storage = storageOf('replica');
      const options = { timing: DEFAULT_TIMING, limits: this.#limits, initial: membershipOf(this.#names), storage };
      const { retryMs } = DEFAULT_TIMING;
      return new Map<string, AnyProcess>([
        [
          'replica',
          new this.#replica({ node, life, ...options, forceNewCluster, machine: new this.#machine(storage) }),
        ],
        ['gateway', new SessionClient({ node, life, replica: address(node, 'replica'), retryMs })],
      ]);
    };
  }

  #runtimeOf(name: string): Runtime {
    return {
      handle: ({ process, address: self }, event) =>
        step(process, event, { self, now: this.nowMs + this.#node(name).offsetMs, choose: () => 0 }),
      write: ({ name: process }, entry) => {
        const { records } = this.#node(name);
        const isFirst = entry.type === 'checkpoint';
        records.set(process, isFirst ? entry.records : [...(records.get(process) ?? []), entry.record]);
        return 0;
      },
      flush: (_resident, done) => {
        this.#node(name).storage.beginFlush();
        this.#node(name).flushes.push(done);
      },
      arm: ({ name: process }, key, { timer, minMs }) => {
        if (minMs === 0) this.#due.push({ node: name, process, timer: key });
        if (timer === 'wait') this.#waits.set(name, this.nowMs + minMs);
        return { key, timer };
      },
      disarm: () => {},
      send: ({ address: from }, to, message) => {
        this.network.push({ from, to, message: message as PaxosMessage });
      },
      output: ({ name: process }, output) => {
        if (process === 'gateway') this.outcomes.push(output as CallOutcome);
      },
    };
  }

  /** Crashes a node. Its messages to and from other nodes stay on the network. */
  crash(name: string): void {
    const { node, storage } = this.#node(name);
    node.crash();
    storage.crash();
    this.network = this.network.filter(({ from, to }) => !(nodeOf(from) === name && nodeOf(to) === name));
  }

  fire(name: string, timer: string, process = 'replica'): void {
    const { node } = this.#node(name);
    const resident = node.residents.get(process);
    const armed = resident?.timers.get(timer);
    if (resident === undefined || armed === undefined || !node.take(resident, armed)) return;
    node.give(resident, { type: 'timer', timer });
  }

  give<M extends Message>(name: string, message: M, process = 'replica', from: Address = OUTSIDE): void {
    const { node } = this.#node(name);
    const resident = node.residents.get(process);
    if (resident !== undefined) node.give(resident, { type: 'message', from, message });
  }

  deliver({ from, to, message }: SentMessage): void {
    if (this.#nodes.has(nodeOf(to))) this.give(nodeOf(to), message, processOf(to), from);
  }

  /**
   * Delivers messages among these nodes until none is left. Messages that match `keeps` stay on the network, and all
   * others are dropped.
   */
  settle(among: string, keeps: (sent: SentMessage) => boolean = () => false): void {
    const kept: SentMessage[] = [];
    for (let round = 0; ; round += 1) {
      if (round > ROUNDS_MAX) throw new Error('they talk without end');
      const sent = this.network.shift();
      if (sent === undefined) {
        const due = this.#due.shift();
        if (due === undefined) break;
        this.fire(due.node, due.timer, due.process);
        continue;
      }
      const [from, to] = [nodeOf(sent.from), nodeOf(sent.to)];
      if (keeps(sent)) kept.push(sent);
      else if (from === to || (among.includes(from) && among.includes(to))) this.deliver(sent);
    }
    this.network.unshift(...kept);
  }

  /** Removes the matching messages from the network, and returns them. */
  take(which: (sent: SentMessage) => boolean): SentMessage[] {
    const taken = this.network.filter(which);
    this.network = this.network.filter((sent) => !which(sent));
    return taken;
  }

  /** Advances the clock. The only timer that this fires is the one that ends a new leader's wait for earlier leases. */
  pass(ms: number): void {
    this.nowMs += ms;
    for (const [name, untilMs] of this.#waits) if (untilMs <= this.nowMs) this.fire(name, 'wait');
  }

  /** Fires a replica's election timeout, so that it starts a pre-vote. */
  suspect(name: string): void {
    this.fire(name, 'election');
    if (this.replica(name).election.isTimeoutExtended) this.fire(name, 'election');
  }

  elect(name: string, among: string): void {
    this.nowMs += LEASES_ARE_OVER_MS;
    this.suspect(name);
    this.settle(among);
    if (!this.replica(name).isLeader) throw new Error(`${name} does not lead`);
  }

  /** Elects a leader, opens session 1, and lets all replicas learn of it. */
  begin(leader: string): void {
    const all = this.#names.join('');
    this.elect(leader, all);
    this.give(leader, request({ type: 'open', client: OUTSIDE, nonce: 'n' }));
    this.settle(all);
    this.heartbeat(leader, all);
  }

  heartbeat(name: string, among: string): void {
    this.pass(HEARTBEAT_MS);
    this.fire(name, 'heartbeat');
    this.settle(among);
  }

  flush(name: string): void {
    this.fire(name, 'flush');
    this.settle(name);
    this.finishFlush(name);
  }

  finishFlush(name: string): void {
    for (const done of this.writeFlush(name)) this.give(name, done, 'replica', address(name, 'replica'));
    this.settle(name);
  }

  /** Completes a node's pending flushes. Returns the `flushed` messages without delivering them to the replica. */
  writeFlush(name: string): Message[] {
    const node = this.#node(name);
    return node.flushes.splice(0).map((done) => {
      node.storage.completeFlush();
      return done;
    });
  }

  #node(name: string): HandNode {
    const node = this.#nodes.get(name);
    if (node === undefined) throw new Error(`there is no node ${name}`);
    return node;
  }
}

export function request(command: Command): PaxosMessage {
  return { type: 'request', command };
}

/** Builds a request for a command in the session that `begin` opened. */
export function run(sequence: number, body: string): PaxosMessage {
  const at = { client: OUTSIDE, session: 1, sequence, acknowledged: 0 };
  return request({ type: 'execute', ...at, principal: '', body: encode(body) });
}
