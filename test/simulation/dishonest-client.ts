/**
 * Simulates a client that sends well-formed but dishonest requests to real members, beside honest clients and under
 * random faults. It uses any session that it can know, any sequence number and acknowledgement, and retries with other
 * content. The honest clients' history must stay linearizable, and the replicas of each group equal.
 *
 * The client writes only keys from `a` on, and the honest clients only keys below `a`, but they share shards and locks.
 */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import * as fc from 'fast-check';
import { compare, op, type Store } from '../../src/exports/coterie.ts';
import { address, afterPrefix, type NodeId, processOf, Random } from '../../src/exports/kernel.ts';
import { Replica, SECRET_SESSION_MIN } from '../../src/exports/protocols.ts';
import type { Simulation } from '../../src/exports/sim.ts';
import { simulate } from '../../src/exports/testing.ts';
import { checkLinearizability, History, type KeyValueInput, keyValue } from '../../src/lab/histories/index.ts';
import { Leader } from '../../src/replication/leader/leader.ts';
import type { Command, Request } from '../../src/replication/messages.ts';
import type { ToClient, ToMember } from '../../src/store/api/calls/native-messages.ts';
import { StoreRequest } from '../../src/store/api/command_pb.ts';
import { RANDOM_SESSION_MIN } from '../../src/store/api/random-session.ts';
import { UNAUTHENTICATED } from '../../src/store/machine/auth/principal.ts';
import { DEFAULT_STORE_LIMITS } from '../../src/store/machine/limits.ts';
import { REPLICA } from '../../src/store/machine/process-names.ts';
import { someRequest } from '../../src/store/machine/some-request.fixture.ts';
import { validate } from '../../src/store/machine/validate.ts';
import { CORE, NO_MAP, ROUTER, shardsForSpan } from '../../src/store/sharding/map.ts';
import type { MapChange } from '../../src/store/sharding/messages.ts';
import type { Job } from '../../src/store/sharding/router/jobs.ts';
import { Router } from '../../src/store/sharding/router/router.ts';
import { GroupMachine } from '../../src/store/sharding/shard/machine.ts';
import { singleKeySpan } from '../../src/store/sharding/txn/read-write-set.ts';
import { Connection } from '../../src/store/simulated/connection.ts';
import { Incarnation } from '../../src/store/simulated/incarnation.ts';
import { hostingNode } from '../../src/store/simulated/machine.ts';

const MEMBERS = ['a', 'b', 'c'];
const NAME = 'dishonest';
const HONEST_KEYS = ['H', 'P'];
const SPLIT_KEY = 'a4';
const FAULTS_UNTIL_MS = 4_000;
const PAUSE_MS = 20;
/** First job id of the dishonest client. It is above the ids of the members' own jobs. */
const FIRST_JOB_ID = 2 ** 32;

/** Requests that take several steps, span shards, or lock the honest clients' keys. */
const LONG_REQUESTS: readonly StoreRequest[] = [
  op.txn({ success: [...'abcdef'].map((key) => op.put(key, '1')) }),
  op.txn({ success: [...'123456'].map((key) => op.put(`a${key}`, '1')) }),
  op.delete({ from: 'a', to: 'z' }, { previous: true }),
  op.delete({ from: 'a1', to: 'a9' }),
  op.txn({ compares: HONEST_KEYS.map((key) => compare.version(key).equals(0)), failure: [op.put('f', '1')] }),
];

/** The two split keys of three range shards, or three hash partitions. */
type Bounds = readonly [string, string] | 'hashed';
type Lie = { readonly session: number; readonly sequence: number; readonly acknowledged: number };

class DishonestClient {
  /** Number of commands that acknowledged their own sequence number and still reached a leader or a router. */
  bypasses = 0;
  replies = 0;
  isStopped = false;
  readonly #simulation: Simulation;
  readonly #incarnation: Incarnation;
  readonly #random: Random;
  readonly #requests: readonly StoreRequest[];
  readonly #connections = new Map<NodeId, Connection<ToMember[], ToClient[]>>();
  readonly #opened: number[] = [];
  /** A sequence number above all that the client has used. */
  #top = 1;

  constructor(simulation: Simulation, seed: number, requests: readonly StoreRequest[]) {
    this.#simulation = simulation;
    this.#incarnation = new Incarnation(NAME, 1, simulation, () => {});
    this.#random = new Random(`${seed}/${NAME}`);
    this.#requests = requests;
    simulation.add(
      NAME,
      hostingNode(() => this.#incarnation),
    );
    this.#incarnation.environment.repeat(PAUSE_MS, () => this.isStopped || this.#act());
  }

  #pick<Item>(items: readonly Item[]): Item {
    const item = items[this.#random.integer(items.length)];
    assert(item !== undefined);
    return item;
  }

  #act(): void {
    const member = this.#pick(MEMBERS);
    if (this.#opened.length < 2) this.#send(member, ['open', NAME]);
    const own = [...this.#opened.slice(0, 2), RANDOM_SESSION_MIN];
    const session = this.#pick(this.#pick([own, own, own, [0, 1, 2, RANDOM_SESSION_MIN + 1, SECRET_SESSION_MIN]]));
    this.#top += this.#pick([0, 1, 2, 2]);
    const sequence = Math.max(0, this.#top - this.#pick([0, 0, 0, 1, 2, 5]));
    const acknowledged = Math.max(0, sequence + this.#pick([-100, -5, -1, -1, 0, 0, 1]));
    const request = this.#pick(this.#pick([LONG_REQUESTS, LONG_REQUESTS, this.#requests]));
    const mayBypass = acknowledged >= sequence && session >= RANDOM_SESSION_MIN && validate(request) === null;
    if (mayBypass && this.#pick([true, true, false]))
      this.#bypass(member, { session, sequence, acknowledged }, request);
    else this.#send(member, ['execute', session, sequence, acknowledged, StoreRequest.encode(request)]);
  }

  #send(member: NodeId, message: ToMember): void {
    const connection = this.#connections.get(member) ?? this.#incarnation.connections.dial(member, 'native');
    this.#connections.set(member, connection);
    connection.onClosed = () => this.#connections.delete(member);
    connection.onMessage = (messages) => {
      for (const each of messages) {
        if (each[0] === 'reply') this.replies += 1;
        if (each[0] === 'other' && each[1].type === 'opened') this.#opened.push(each[1].session);
      }
    };
    connection.send([message]);
  }

  /** Forwards a command as the listener of a 0.3 member does, without validating its acknowledgement. */
  #bypass(member: NodeId, { session, sequence, acknowledged }: Lie, request: StoreRequest): void {
    this.bypasses += 1;
    const principal = UNAUTHENTICATED;
    if (session < SECRET_SESSION_MIN) {
      const requestId = { client: String(session), sequence, acknowledged };
      return runJob(this.#simulation, member, this.bypasses, { type: 'request', request, principal, requestId });
    }
    const body = StoreRequest.encode(request);
    const command = {
      type: 'execute',
      client: address(NAME, 'none'),
      session,
      sequence,
      acknowledged,
      principal,
      body,
    };
    for (const node of MEMBERS) this.#simulation.deliver(node, REPLICA, { type: 'request', command });
  }
}

function runJob(simulation: Simulation, member: NodeId, number: number, job: Job): void {
  simulation.deliver(member, ROUTER, { type: 'route', id: FIRST_JOB_ID + number, job, timeoutMs: 5_000 });
}

/** Replaces a property until the test ends. A mock would record every call, which is slow. */
export function replace<Owner, Key extends keyof Owner>(
  t: TestContext,
  owner: Owner,
  key: Key,
  value: Owner[Key],
): void {
  const original = owner[key];
  owner[key] = value;
  t.after(() => {
    owner[key] = original;
  });
}

/** Makes commands take several steps, leaders propose as in 0.3, and members disconnect as on a real transport. */
export function prepareMembers(t: TestContext): void {
  replace(t, DEFAULT_STORE_LIMITS, 'keysPerStep', 2);
  const { onRequest } = Leader.prototype;
  replace(t, Leader.prototype, 'onRequest', function (this: Leader, request: Request, replica: Replica) {
    const { command } = request;
    if (command.type === 'open' || this.term === null) return onRequest.call(this, request, replica);
    const accepted: Command = { ...command, acknowledged: -1 };
    onRequest.call(this, { ...request, command: accepted }, replica);
    if (this.term.queue.at(-1) === accepted) this.term.queue.splice(-1, 1, command);
  });
  const { receive } = Connection.prototype;
  replace(t, Connection.prototype, 'receive', function (this: Connection, packet: Parameters<typeof receive>[0]) {
    try {
      receive.call(this, packet);
    } catch (error) {
      if (!packet.connection.startsWith(NAME) || !String(error).includes('native client')) throw error;
      this.close();
    }
  });
}

async function perform(store: Store, input: KeyValueInput): Promise<unknown> {
  if (input.type === 'increment') return store.increment(input.key, input.by);
  if (input.type === 'put') return void (await store.put(input.key, String(input.value)));
  const kv = await store.get(input.key);
  return kv === null ? null : Number(kv.valueText);
}

function assertReplicasEqual(simulation: Simulation): void {
  const states = new Map<string, unknown>();
  for (const [at, replica] of simulation.processes()) {
    if (!(replica instanceof Replica)) continue;
    const { chosen, machine, storage, sessions } = replica.learner;
    const state = {
      rows: [...storage.entries(machine.rows, afterPrefix(machine.rows))].map(([key, row]) => [key, [...row]]),
      sessions: sessions.sessions,
      shard: machine instanceof GroupMachine && [machine.state, machine.deduplication, machine.participant],
    };
    const name = `${processOf(at)} after slot ${chosen}`;
    assert.deepEqual(state, states.get(name) ?? state, `the replicas of ${name} differ`);
    states.set(name, state);
  }
}

/** Whether all replicas of each group have executed the same slots. */
function isSettled(simulation: Simulation): boolean {
  const slots = new Map<string, number>();
  for (const [at, replica] of simulation.processes()) {
    if (!(replica instanceof Replica)) continue;
    const { chosen, commandsExecuted } = replica.learner;
    if (commandsExecuted !== null || (slots.get(processOf(at)) ?? chosen) !== chosen) return false;
    slots.set(processOf(at), chosen);
  }
  return true;
}

/** Returns the command that shards the store, then the one that splits a range shard, and null after those. */
function nextMapChange(simulation: Simulation, bounds: Bounds): MapChange | null {
  const [map = NO_MAP] = [...simulation.processes()].flatMap(([, each]) => (each instanceof Router ? [each.map] : []));
  const [shard] = shardsForSpan(map, singleKeySpan(SPLIT_KEY));
  if (shard === undefined) return { type: 'grow', bounds, replicas: [MEMBERS, MEMBERS, MEMBERS, MEMBERS] };
  return bounds === 'hashed' || shard.from === SPLIT_KEY
    ? null
    : { type: 'split', shard, at: SPLIT_KEY, replicas: MEMBERS };
}

/**
 * Runs one seed. Call `prepareMembers` first.
 * @param bounds  how to shard the store while the clients run, or null to keep a single group
 */
export async function simulateDishonestClient(seed: number, bounds: Bounds | null): Promise<void> {
  const requests = await fc.sample(someRequest(), { seed, numRuns: 200 });
  return simulate(
    { seed, faultsUntilMs: FAULTS_UNTIL_MS, shrink: false },
    async ({ store, connect, healed, simulation }) => {
      const { clock } = store;
      const history = new History<KeyValueInput>();
      const record = async (name: string, client: Store, input: KeyValueInput): Promise<boolean> => {
        const id = history.invoke(name, input, simulation.nowMs);
        try {
          history.complete(id, await perform(client, input), simulation.nowMs);
          return true;
        } catch (error) {
          const { code } = Object(error);
          if (code === 'unavailable' || code === 'noSpace') history.fail(id);
          else if (code === 'unknownOutcome') history.lose(id);
          else throw error;
          return false;
        }
      };
      const dishonest = new DishonestClient(simulation, seed, requests);
      const honest = ['one', 'two'].map(async (name, index) => {
        const [client, random] = [connect(name), new Random(`${seed}/${name}`)];
        for (let count = 1; !dishonest.isStopped; count += 1) {
          const key = HONEST_KEYS[random.integer(HONEST_KEYS.length)] ?? '';
          const inputs: KeyValueInput[] = [
            { type: 'put', key, value: 1_000 * (2 * count + index) },
            { type: 'increment', key, by: 1 },
          ];
          await record(name, client, inputs[random.integer(3)] ?? { type: 'get', key });
          await clock.wait(2 * PAUSE_MS);
        }
      });
      const driver = async (): Promise<void> => {
        for (let attempt = 1; bounds !== null; attempt += 1) {
          await clock.wait(500);
          const command = nextMapChange(simulation, bounds);
          if (command === null) break;
          runJob(simulation, 'a', -attempt, { type: 'order', group: CORE, command });
        }
        await healed();
        await clock.wait(3_000);
        dishonest.isStopped = true;
      };
      await Promise.all([driver(), ...honest]);
      for (const key of HONEST_KEYS) while (!(await record('last', store, { type: 'increment', key, by: 1 })));
      while (!isSettled(simulation)) await clock.wait(PAUSE_MS);

      assert.equal(
        checkLinearizability(history.operations, keyValue).linearizable,
        true,
        'the history must be linearizable',
      );
      assertReplicasEqual(simulation);
      assert.ok(dishonest.replies > 0 && dishonest.bypasses > 0, 'the dishonest client must have been served');
    },
  );
}
