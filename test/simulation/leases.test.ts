import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Address, address, type NodeId, Process } from '../../src/exports/kernel.ts';
import type { Call, CallOutcome, Question } from '../../src/exports/protocols.ts';
import type { SimulatedWorld } from '../../src/exports/sim.ts';
import { CLIENTS } from '../../src/lab/scenarios/protocol.ts';
import { settingOf } from '../../src/lab/scenarios/setting.ts';
import { Trial } from '../../src/lab/scenarios/trial.ts';
import type { Candidate } from '../../src/replication/election/election.ts';
import { Leader } from '../../src/replication/leader/leader.ts';
import type { Consult } from '../../src/replication/messages.ts';
import { Reader } from '../../src/replication/reads/reader.ts';
import type { Replica } from '../../src/replication/replica.ts';
import { StoreRequest, type StoreResponse } from '../../src/store/api/command_pb.ts';
import { LeaseGrantRequest, LeaseKeepAliveRequest } from '../../src/store/api/lease_pb.ts';
import { StoreMachine } from '../../src/store/machine/machine.ts';
import { storeNode } from '../../src/store/machine/node.ts';
import { GATEWAY } from '../../src/store/machine/process-names.ts';
import { put, txn } from '../../src/store/machine/requests.ts';
import type { StoreScenario } from '../../src/store/verification/scenarios/scenario.ts';
import { replicaAt, type StoreNodeFactory, storeProtocol } from '../../src/store/verification/scenarios/system.ts';
import { seedCount } from '../support/seeds.ts';
import { replicaWith } from './replica-with.ts';
import { scenarioOf } from './shipped.ts';

const NODES: readonly NodeId[] = ['a', 'b', 'c'];
const LEASES = 12;
const TTL_SECONDS = 2;
/** The TTL that a holder may rely on, given that two clocks may drift apart by 2%. */
const TTL_MS = TTL_SECONDS * 1_000 * 0.97;
const ASK_EVERY_MS = 300;
const TIMEOUT_MS = 3_000;

type Hold = { readonly type: 'hold'; readonly lease: number; readonly untilMs: number };
type Stop = { readonly type: 'stop' };

interface Held {
  /** Time until which the lease must exist, by the holder's clock. */
  safeUntilMs: number;
  /** Time until which the holder renews the lease. */
  readonly untilMs: number;
  /** Revision at which the lease's keys were put, or null until that is known. */
  revision: number | null;
}

/**
 * A process that grants leases, attaches two keys to each, and renews them for a while: some through one member, and
 * some through all in turn.
 */
class Holders extends Process<Hold | Stop | Call | Question | CallOutcome, 'ask', never, { isAnswered: boolean }> {
  readonly held: Map<number, Held> = new Map();
  readonly asked: Map<number, { readonly lease: number; readonly atMs: number }> = new Map();
  isStopped = false;
  wrong: string | null = null;
  nextId = 1;
  askEveryMs = ASK_EVERY_MS;

  override onMessage(_from: Address, message: Hold | Stop | Call | Question | CallOutcome): void {
    if (message.type === 'stop') this.isStopped = true;
    if (message.type === 'answered') this.onAnswer(message.id, message.reply as StoreResponse);
    if (message.type !== 'hold') return;
    const { lease, untilMs } = message;
    this.held.set(lease, { safeUntilMs: 0, untilMs, revision: null });
    this.ask(lease, LeaseGrantRequest.of({ id: BigInt(lease), ttlSeconds: TTL_SECONDS }));
    this.setTimer('ask', this.askEveryMs);
  }

  override onTimer(): void {
    for (const [lease, { revision, untilMs }] of this.held) {
      if (revision === null || this.isStopped || this.now() > untilMs) continue;
      this.ask(lease, LeaseKeepAliveRequest.of({ id: BigInt(lease) }));
    }
    this.setTimer('ask', this.askEveryMs);
  }

  private ask(lease: number, request: StoreRequest): void {
    const id = this.nextId;
    this.nextId += 1;
    this.asked.set(id, { lease, atMs: this.now() });
    const bytes = StoreRequest.encode(request);
    const node = lease % 2 === 0 ? this.choose(NODES) : (NODES[lease % NODES.length] ?? '');
    const to = address(node, GATEWAY);
    if (request.type === 'leaseKeepAlive')
      this.send(to, { type: 'question', id, question: bytes, timeoutMs: TIMEOUT_MS });
    else this.send(to, { type: 'call', id, body: bytes, timeoutMs: TIMEOUT_MS });
  }

  private onAnswer(id: number, reply: StoreResponse): void {
    const asked = this.asked.get(id);
    const held = this.held.get(asked?.lease ?? 0);
    if (asked === undefined || held === undefined) return;
    const prolong = (): void => {
      held.safeUntilMs = Math.max(held.safeUntilMs, asked.atMs + TTL_MS);
    };
    if (reply.type === 'leaseGrant') {
      prolong();
      const lease = BigInt(asked.lease);
      this.ask(
        asked.lease,
        txn(
          [],
          keysOf(asked.lease).map((key) => put(Buffer.from(key), new Uint8Array(), { lease })),
        ),
      );
    } else if (reply.type === 'txn') held.revision = reply.revision;
    else if (reply.type === 'leaseKeepAlive' && reply.ttlSeconds > 0) {
      prolong();
      this.output({ isAnswered: true });
    } else if (reply.type === 'leaseKeepAlive' && this.now() < held.safeUntilMs) {
      this.wrong ??= `lease ${asked.lease} was said to be gone before its time`;
    }
  }
}

function keysOf(lease: number): string[] {
  return [`${lease}/a`, `${lease}/b`];
}

function holders(world: SimulatedWorld): Holders {
  const process = world.process(address(CLIENTS));
  assert.ok(process instanceof Holders);
  return process;
}

/** Returns the state machines of all members that have a valid state. */
function machines(world: SimulatedWorld): StoreMachine[] {
  return NODES.flatMap((node) => {
    const replica = replicaAt(world, node);
    if (replica === undefined || replica.catchUp.receiving !== null || world.isCorrupt(node)) return [];
    const { machine } = replica.learner;
    return machine instanceof StoreMachine ? machine : [];
  });
}

function isThere(machine: StoreMachine, key: string): boolean {
  return machine.versions.index.find(key, Number.POSITIVE_INFINITY) !== undefined;
}

function notEarly(world: SimulatedWorld): string | null {
  const { held, wrong } = holders(world);
  const nowMs = world.clockMs(CLIENTS);
  for (const [lease, { safeUntilMs, revision }] of held) {
    if (revision === null || nowMs >= safeUntilMs) continue;
    const early = machines(world).some(
      (machine) => machine.versions.revision >= revision && !keysOf(lease).every((key) => isThere(machine, key)),
    );
    if (early) return `the keys of lease ${lease} went ${Math.round(safeUntilMs - nowMs)} ms before its time`;
  }
  return wrong;
}

function atOnce(world: SimulatedWorld): string | null {
  for (const lease of holders(world).held.keys()) {
    const halves = machines(world).some(
      (machine) => new Set(keysOf(lease).map((key) => isThere(machine, key))).size > 1,
    );
    if (halves) return `one key of lease ${lease} is there without the other`;
  }
  return null;
}

function endsWhenLeft(world: SimulatedWorld): boolean {
  const all = machines(world);
  return (
    holders(world).isStopped &&
    all.length > 1 &&
    all.every(({ leases, versions }) => leases.size === 0 && versions.index.size === 0)
  );
}

function leaseTrial(world: StoreScenario, node: StoreNodeFactory = storeNode, askEveryMs = ASK_EVERY_MS): Trial<null> {
  const { timing, limits } = world;
  const clients = { nodes: NODES, accounts: 2, timeoutMs: TIMEOUT_MS, valueBytes: 0, backlogMax: 0 };
  const store = storeProtocol({ nodes: NODES, spares: [], timing, limits, clients, holds: [] }, node);
  return new Trial(world, {
    reaches: [],
    draw: () => null,
    protocol: () => ({
      ...store,
      clients: () => Object.assign(new Holders(), { askEveryMs }),
      spec: { invariants: { notEarly, atOnce }, eventually: { endsWhenLeft } },
      workload: (random, durationMs) =>
        Array.from({ length: LEASES }, (_, index) => {
          const atMs = random.between(0, durationMs / 2);
          const message: Hold = { type: 'hold', lease: index + 1, untilMs: random.between(atMs, durationMs) };
          return { to: address(CLIENTS), message, atMs };
        }),
      whenHealed: [{ to: address(CLIENTS), message: { type: 'stop' } }],
      checkers: {},
    }),
  });
}

/** A scenario in which each leader is partitioned from its peers, but not from clients, until another member leads. */
const LEADERS_CUT_OFF: StoreScenario = {
  ...scenarioOf('clock-drift'),
  ...settingOf(
    {
      faults: [
        {
          ...{ type: 'partition', atMs: 2_000, everyMs: 5_000, forMs: 3_500 },
          links: ['leader -> followers', 'followers -> leader'],
        },
      ],
      durationMs: 20_000,
    },
    'leaders cut off',
  ),
};

/** Limits under which every lease has a checkpoint before its next renewal. */
const OFTEN = { leaseFirstCheckpointMs: 0, leaseRenewedCheckpointMs: 100, leaseClockIntervalMs: 100 };
const CHECKPOINTS = [scenarioOf('everything'), LEADERS_CUT_OFF].map((world) => ({
  ...world,
  name: `${world.name}, with frequent checkpoints`,
  limits: OFTEN,
}));

const SEEDS = seedCount(4, 25);

for (const world of [scenarioOf('everything'), scenarioOf('clock-drift'), LEADERS_CUT_OFF, ...CHECKPOINTS]) {
  test(`every lease expires, never early, and together with its keys, in ${SEEDS} seeds of ${world.name}`, (t) => {
    const trial = leaseTrial(world);
    let answered = 0;
    for (let seed = 1; seed <= SEEDS; seed += 1) {
      const outcome = trial.run(trial.plan(seed));
      assert.equal(outcome.failure, null, `seed ${seed}`);
      answered += outcome.answered;
    }
    t.diagnostic(`kept alive ${answered} times`);
    assert.ok(answered > 10 * SEEDS);
  });
}

const MUTANTS: Readonly<Record<string, Parameters<typeof replicaWith>[0]>> = {
  'a leader that expires leases by deadlines from its earlier term': {
    leader: class extends Leader {
      override lead(candidate: Candidate, replica: Replica): void {
        const { machine } = replica.learner;
        Object.defineProperty(machine, 'lead', { value: () => {}, configurable: true });
        super.lead(candidate, replica);
        Reflect.deleteProperty(machine, 'lead');
      }
    },
  },
  'a leader that renews leases without confirming its leadership': {
    reader: class extends Reader {
      override onConsult(from: Address, consult: Consult, replica: Replica): void {
        if (!replica.isLeader) return super.onConsult(from, consult, replica);
        replica.learner.machine.prepareConsult(consult.question, this.now());
        const reply = replica.learner.machine.consult(consult.question, this.now());
        this.send(consult.client, { type: 'readReply', id: consult.id, reply });
      }
    },
  },
};

const SEEDS_MAX = 100;

test('simulation catches a renewal that is acknowledged before its checkpoint is cleared', () => {
  class Hasty extends StoreMachine {
    override prepareConsult(question: Uint8Array, nowMs: number): boolean {
      super.prepareConsult(question, nowMs);
      return true;
    }
  }
  // Renewals are so rare here that a lease expires if one is lost.
  const [sound, trial] = [StoreMachine, Hasty].map((machine) =>
    leaseTrial(CHECKPOINTS[1], (options) => storeNode({ ...options, machine }), 1_400),
  );
  let seed = 1;
  while (seed <= SEEDS_MAX && trial.run(trial.plan(seed)).failure?.property !== 'notEarly') seed += 1;
  assert.ok(seed <= SEEDS_MAX, `${SEEDS_MAX} seeds did not catch it`);
  assert.equal(sound.run(sound.plan(seed)).failure, null);
});

for (const [name, roles] of Object.entries(MUTANTS)) {
  test(`simulation catches ${name}`, (t) => {
    const trial = leaseTrial(LEADERS_CUT_OFF, (options) => storeNode({ ...options, replica: replicaWith(roles) }));
    for (let seed = 1; seed <= SEEDS_MAX; seed += 1) {
      const { failure } = trial.run(trial.plan(seed));
      if (failure === null) continue;
      t.diagnostic(`seed ${seed}: ${failure.property}: ${failure.what}`);
      return;
    }
    assert.fail(`${SEEDS_MAX} seeds did not catch it`);
  });
}
