import {
  type Address,
  type AnyProcess,
  address,
  decode,
  encode,
  type NodeDefinition,
  type NodeId,
  Process,
  type Storage,
  type View,
} from '../../src/exports/kernel.ts';
import { Replica, type ReplicaOptions } from '../../src/exports/protocols.ts';
import { Simulation, type SimulationOptions } from '../../src/exports/sim.ts';
import { type Membership, type MembershipChange, membershipOf } from '../../src/replication/membership/membership.ts';
import type { PaxosMessage } from '../../src/replication/messages.ts';
import { DEFAULT_LIMITS, DEFAULT_TIMING, type Limits, type Timing } from '../../src/replication/options.ts';
import { PULSE, Pulse } from '../../src/replication/quiescence/node-heartbeat.ts';
import { SessionClient } from '../../src/replication/sessions/session-client.ts';
import type { Call, CallOutcome, Query } from '../../src/replication/sessions/session-messages.ts';
import type { Consequences, Executed, Moment, Outcome, StateMachine } from '../../src/replication/state-machine.ts';
import { ChosenValues, multiPaxosSpec, oneLeaseholder } from '../../src/replication/verification/spec.ts';

/**
 * A state machine that stores each command in its own row, in order, and returns them all to a query. It is the
 * simplest one that exposes every ordering bug.
 */
export class Journal implements StateMachine {
  readonly rows: string = 'j';
  readonly derived: string = 'k';
  readonly storage: Storage;

  constructor(storage: Storage) {
    this.storage = storage;
  }

  apply(command: Uint8Array, _at: Moment): Executed | null {
    const [last] = this.storage.entries('j', 'k', 'descending');
    const count = Number(last?.[0].slice(1) ?? 0) + 1;
    this.storage.set(`j${String(count).padStart(6, '0')}`, command);
    return { outcome: [count], messages: [] };
  }

  answer(_command: Uint8Array, [place]: Outcome): unknown {
    return place;
  }

  takesRoom(): boolean {
    return true;
  }

  wakeAtMs(): number {
    return Number.POSITIVE_INFINITY;
  }

  wake(_at: Moment): Consequences {
    return { messages: [] };
  }

  read(): unknown[] {
    return [...this.storage.entries('j', 'k')].map(([, row]) => decode(row));
  }

  lead(): void {}

  due(): Uint8Array[] {
    return [];
  }

  consult(): unknown {
    return null;
  }

  removedBelow(_storage: View): string {
    return '';
  }

  save(): boolean {
    return true;
  }

  trim(): void {}

  derive(): void {}

  reload(): boolean {
    return true;
  }
}

/** A process that requests membership changes and records the replies. */
class Asker extends Process<PaxosMessage> {
  answers: (string | null)[] = [];

  override onMessage(_from: Address, message: PaxosMessage): void {
    if (message.type === 'membershipChanged') this.answers.push(message.refused);
  }
}

export interface GroupOptions extends Pick<ReplicaOptions, 'rests' | 'audienceFrom' | 'reads'> {
  readonly initial?: Membership;
  readonly timing?: Partial<Timing>;
  readonly limits?: Partial<Limits>;
  readonly replica?: typeof Replica;
  readonly machine?: typeof Journal;
  readonly simulation?: Partial<SimulationOptions>;
}

/** Simulates a Multi-Paxos group of nodes `a`, `b`, `c`, …, each with a client on it. */
export class Group {
  readonly sim: Simulation;
  readonly outcomes: Map<number, CallOutcome> = new Map();
  readonly #options: GroupOptions;
  #next = 1;

  constructor(names: string, options: GroupOptions = {}) {
    this.#options = options;
    const nodes = [...names];
    const initial = options.initial ?? membershipOf(nodes);
    this.sim = new Simulation({
      seed: 1,
      nodes: new Map(nodes.map((node) => [node, this.definition(initial)])),
      spec: multiPaxosSpec,
      invariants: { oneLeaseholder, chosenStaysChosen: new ChosenValues().check },
      onOutput: (output) => {
        const outcome = output as CallOutcome | { readonly type: 'leading' | 'following' | 'members' };
        if ('id' in outcome) this.outcomes.set(outcome.id, outcome);
      },
      ...options.simulation,
    });
  }

  definition(initial: Membership | null): NodeDefinition {
    const { replica: ReplicaClass = Replica, machine: Machine = Journal, timing, limits } = this.#options;
    const time = { ...DEFAULT_TIMING, ...timing };
    return ({ node, life, storage: storageOf }) => {
      const storage = storageOf('replica');
      const options = { node, life, timing: time, limits: { ...DEFAULT_LIMITS, ...limits }, initial, storage };
      return new Map<string, AnyProcess>([
        ['replica', new ReplicaClass({ ...this.#options, ...options, machine: new Machine(storage) })],
        ['asker', new Asker()],
        ['client', new SessionClient({ node, life, replica: address(node, 'replica'), retryMs: time.retryMs })],
        ...(this.#options.rests ? [[PULSE, new Pulse(options)] as const] : []),
      ]);
    };
  }

  /** Adds a node that is not a member yet. */
  join(node: NodeId): void {
    this.sim.add(node, this.definition(null));
  }

  replica(node: NodeId): Replica {
    const process = this.sim.process(address(node, 'replica'));
    if (!(process instanceof Replica)) throw new Error(`${node} is down`);
    return process;
  }

  journal(node: NodeId): unknown[] {
    return this.replica(node).learner.machine.read(null) as unknown[];
  }

  /** Runs until the group has a leader, and returns that node. */
  lead(): NodeId {
    this.run(30_000, () => this.leaders().length === 1);
    const [leader] = this.leaders();
    if (leader === undefined) throw new Error('nobody leads');
    return leader;
  }

  leaders(): NodeId[] {
    return this.sim.nodes.filter((node) => this.sim.isUp(node) && this.replica(node).isLeader);
  }

  others(...than: NodeId[]): NodeId[] {
    return this.sim.nodes.filter((node) => !than.includes(node));
  }

  /** Advances the simulation by `ms`, or until the condition holds. */
  run(ms: number, until: () => boolean = () => false): void {
    this.sim.run({ untilMs: this.sim.nowMs + ms, until });
  }

  /** Sends a command through the client on a node, and returns the request's id. */
  command(node: NodeId, body: unknown, timeoutMs = 10_000): number {
    return this.#ask(node, (id) => ({ type: 'call', id, body: encode(body), timeoutMs }));
  }

  query(node: NodeId, consistency: 'linearizable' | 'stale' = 'linearizable', timeoutMs = 10_000): number {
    return this.#ask(node, (id) => ({ type: 'query', id, query: null, consistency, timeoutMs }));
  }

  /** Runs until a command or query has an outcome, and returns it. */
  outcome(id: number): CallOutcome {
    this.run(60_000, () => this.outcomes.has(id));
    const outcome = this.outcomes.get(id);
    if (outcome === undefined) throw new Error(`call ${id} was never settled`);
    return outcome;
  }

  /** Requests a membership change at a node. Returns null if it was made, or else the reason for the refusal. */
  change(node: NodeId, change: MembershipChange): string | null {
    const at = address(node, 'asker');
    const asker = this.sim.process(at);
    if (!(asker instanceof Asker)) throw new Error(`${node} is down`);
    const before = asker.answers.length;
    this.toReplica(node, { type: 'changeMembership', client: at, id: before, change });
    this.run(30_000, () => asker.answers.length > before);
    const answer = asker.answers[before];
    if (answer === undefined) throw new Error('the change was never answered');
    return answer;
  }

  toReplica(node: NodeId, message: PaxosMessage): void {
    this.sim.deliver(node, 'replica', message);
  }

  /** Executes a command and returns its reply. */
  execute(node: NodeId, body: unknown): unknown {
    const outcome = this.outcome(this.command(node, body));
    if (outcome.type !== 'answered') throw new Error(`not answered: ${outcome.type}`);
    return outcome.reply;
  }

  #ask(node: NodeId, message: (id: number) => Call | Query): number {
    const id = this.#next;
    this.#next += 1;
    this.sim.deliver(node, 'client', message(id));
    return id;
  }
}
