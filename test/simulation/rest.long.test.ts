import assert from 'node:assert/strict';
import { test } from 'node:test';
import { address, type NodeId, Random } from '../../src/exports/kernel.ts';
import { membershipOf, PULSE, Replica } from '../../src/exports/protocols.ts';
import { swarm } from '../../src/exports/sim.ts';
import type { HeartbeatSubscription } from '../../src/replication/messages.ts';
import { Quiescence } from '../../src/replication/quiescence/quiescence.ts';
import type { Consequences } from '../../src/replication/state-machine.ts';
import { linksBetween } from '../../src/runtimes/sim/faults.ts';
import { seedCount } from '../support/seeds.ts';
import { Group, type GroupOptions, Journal } from './group.ts';
import { replicaWith } from './replica-with.ts';

const SEEDS = seedCount(2, 24);

function running(group: Group): NodeId[] {
  return group.sim.nodes.filter((node) => group.sim.isUp(node));
}

function rests(group: Group, nodes = running(group)): boolean {
  return nodes.every((node) => group.replica(node).quiescence?.isQuiescent);
}

/** Returns a group that has executed a command, and has since been quiescent for longer than any timeout. */
function rested(options: GroupOptions = {}): { group: Group; leader: NodeId; one: NodeId; other: NodeId } {
  const group = new Group('abc', { rests: true, limits: { flushMs: 1_000 }, ...options });
  group.execute(group.lead(), 'first');
  group.run(3_000);
  assert.ok(rests(group));
  const [one = '', other = ''] = group.others(group.lead());
  return { group, leader: group.lead(), one, other };
}

/** Advances the simulation by `ms`, and returns the steps that processes took meanwhile. */
function stepsIn(group: Group, ms: number) {
  const before = group.sim.trace.steps.length;
  group.run(ms);
  return group.sim.trace.steps.slice(before).filter((step) => 'process' in step);
}

test('quiescent replicas take no steps and keep little state, also while a follower is dead', () => {
  const { group, leader, one } = rested({ simulation: { record: true } });
  const busy = () => stepsIn(group, 3_000).filter(({ process }) => !process.endsWith(PULSE));
  assert.deepEqual(busy(), []);
  group.sim.crash(one);
  group.execute(leader, 'x'.repeat(20_000));
  group.run(3_000);
  assert.deepEqual(busy(), []);
  const { log, bytesRecorded } = group.replica(leader).acceptor;
  assert.deepEqual([log.bytes, bytesRecorded], [0, 0]);
  group.sim.restart(one);
  group.run(5_000);
  assert.equal(group.journal(one).length, 2);
  assert.deepEqual(busy(), []);
});

test('a write, read, probe or membership change at a follower wakes a quiescent group without an election', () => {
  const { group, leader, one, other } = rested();
  const { promised } = group.replica(leader).acceptor;
  for (const ask of [
    () => assert.equal(group.outcome(group.command(one, 'second', 50)).type, 'answered'),
    () => assert.equal(group.outcome(group.query(one, 'linearizable', 50)).type, 'answered'),
    () => group.toReplica(one, { type: 'wake' }),
    () => assert.equal(group.change(one, { type: 'remove', node: other }), null),
  ]) {
    ask();
    group.run(30);
    assert.ok(group.replica(leader).holdsLease(group.sim.clockMs(leader)));
    group.run(2_000);
    assert.ok(rests(group, [leader, one]));
  }
  assert.deepEqual(group.replica(leader).acceptor.promised, promised);
});

test("a state machine's timer wakes a quiescent group, which stays awake while the machine forbids quiescence", () => {
  class Alarmed extends Journal {
    hasRung = false;
    override wakeAtMs(): number {
      return this.hasRung ? Number.POSITIVE_INFINITY : 4_000;
    }
    override wake(): Consequences {
      this.hasRung = true;
      return { messages: [] };
    }
    mayRest(): boolean {
      return !this.hasRung;
    }
  }
  const { group } = rested({ machine: Alarmed });
  group.run(3_000);
  assert.deepEqual(
    running(group).filter((node) => rests(group, [node])),
    [],
  );
});

function failsOver(replica: typeof Replica): void {
  for (const [how, withinMs] of [
    ['silent', 400],
    ['disconnected', 100],
    ['restarted', 200],
  ] as const) {
    const { group, leader, one, other } = rested({ replica });
    group.sim.crash(leader);
    if (how === 'restarted') group.sim.restart(leader);
    if (how === 'disconnected')
      for (const node of [one, other]) group.sim.deliver(node, PULSE, { type: how, node: leader });
    group.run(withinMs);
    assert.equal(group.leaders().length, 1, `nobody leads after the leader was ${how}`);
  }
}

function catchesUp(replica: typeof Replica): void {
  const { group, leader, one } = rested({ replica });
  group.sim.pause(one, 2_000);
  group.sim.partition(linksBetween([one], group.others(one)));
  group.execute(leader, 'second');
  group.run(1_900);
  group.sim.heal();
  group.run(500);
  assert.equal(group.journal(one).length, 2, 'the follower sleeps on');
}

function readsNothingStale(replica: typeof Replica): void {
  const { group, leader, one } = rested({ replica });
  group.sim.partition(linksBetween([leader], group.others(leader)));
  group.execute(one, 'second');
  assert.notEqual(group.outcome(group.query(leader, 'linearizable', 2_000)).type, 'answered');
}

test('followers of a quiescent group replace a dead leader only if they subscribe to node heartbeats', () => {
  class Heedless extends Quiescence {
    override subscribe(): void {}
  }
  failsOver(Replica);
  assert.throws(() => failsOver(replicaWith({ quiescence: Heedless })), /nobody leads after/);
});

test('a follower that missed a write catches up in a quiescent group only if its leader tracks missing followers', () => {
  class Forgetful extends Quiescence {
    override subscribe(over: Omit<HeartbeatSubscription, 'type'>): void {
      super.subscribe({ ...over, missing: [] });
    }
  }
  catchesUp(Replica);
  assert.throws(() => catchesUp(replicaWith({ quiescence: Forgetful })), /sleeps on/);
});

test('a leader replaced while quiescent serves no reads, and a mutant that keeps its lease is caught', () => {
  class Trusting extends Replica {
    override holdsLease(nowMs: number): boolean {
      return (this.isLeader && this.quiescence?.isQuiescent) || super.holdsLease(nowMs);
    }
  }
  readsNothingStale(Replica);
  assert.throws(() => readsNothingStale(Trusting), /hold the lease at once/);
});

test('passive learners promptly learn values and leaders, get one message a second when idle, and can be promoted', () => {
  const learners = [...'defg'];
  const initial = { ...membershipOf([...'abc']), learners };
  const group = new Group('abcdefg', { initial, audienceFrom: 2, simulation: { record: true } });
  group.execute('d', 'first');
  group.run(20);
  for (const node of learners) assert.deepEqual(group.journal(node), ['first']);
  const steps = stepsIn(group, 3_000).filter(({ process }) => process === address('e', 'replica'));
  assert.equal(steps.length, 3);
  assert.ok(steps.every(({ effects }) => effects.every(({ type }) => type === 'setTimer')));
  group.sim.crash(group.lead());
  const leader = group.lead();
  group.run(20);
  for (const node of learners) assert.equal(group.replica(node).election.leader, leader);
  assert.equal(group.change('e', { type: 'promote', node: 'd' }), null);
  assert.equal(group.change('e', { type: 'remove', node: 'g' }), null);
  group.run(50);
  assert.deepEqual(group.replica('g').learner.membership.removed, ['g']);
});

for (const options of [{ rests: true }, { audienceFrom: 1 }]) {
  test(`under all faults, a group with ${Object.keys(options)} meets the specification and recovers by itself`, () => {
    for (let seed = 1; seed <= SEEDS; seed += 1) suffer(seed, options);
  });
}

function suffer(seed: number, options: GroupOptions): void {
  const random = new Random(seed);
  const faults = swarm(random, { nodes: [...'abcd'], faultsUntilMs: 15_000, driftPpm: 5_000, longestMs: 3_000 });
  const group = new Group('abcd', {
    ...options,
    initial: { ...membershipOf([...'abc']), learners: ['d'] },
    limits: { flushMs: 1_000, retainedBytes: 300 },
    simulation: { seed, ...faults, paranoid: false, checkEverySteps: 5 },
  });
  const writes: number[] = [];
  const answered = () => writes.flatMap((id, body) => (group.outcomes.get(id)?.type === 'answered' ? [body] : []));
  const reads = new Map<number, number[]>();
  for (let ms = 0; ms < 15_000; ms += random.between(0, 2_000)) {
    group.sim.at(ms, () => {
      const node = 'abcd'.charAt(random.integer(4));
      if (random.chance(0.5)) writes.push(group.command(node, writes.length, 2_000));
      else reads.set(group.query(node, 'linearizable', 2_000), answered());
    });
  }
  group.run(17_000);
  const isWell = (): boolean => {
    const [leader] = group.leaders();
    if (leader === undefined || (options.rests && !rests(group))) return false;
    const { chosen } = group.replica(leader).learner;
    const all = running(group).map((node) => group.replica(node));
    return all.every(({ election, learner }) => election.leader === leader && learner.chosen === chosen);
  };
  group.run(60_000, isWell);
  assert.ok(isWell(), `seed ${seed} does not heal`);
  const holds = (journal: unknown, bodies: number[]) =>
    Array.isArray(journal) && bodies.every((body) => journal.includes(body));
  assert.ok(holds(group.journal('d'), answered()), `seed ${seed} loses a write`);
  for (const [id, before] of reads) {
    const outcome = group.outcomes.get(id);
    if (outcome?.type === 'answered') assert.ok(holds(outcome.reply, before), `seed ${seed} reads what is stale`);
  }
}

test('adding or removing a passive learner logs only that change, and never removes a voter', () => {
  const group = new Group('abcde', { initial: { ...membershipOf([...'abc']), learners: [...'de'] }, audienceFrom: 2 });
  group.execute('d', 'first');
  const { acceptor, learner, reconfiguration } = group.replica('e');
  for (const change of [
    { type: 'addLearner', node: 'f' },
    { type: 'remove', node: 'd' },
  ] as const) {
    assert.equal(group.change('a', change), null);
    group.run(50);
    assert.deepEqual(acceptor.log.get(learner.chosen)?.value, { type: 'listener', change });
  }
  assert.deepEqual(learner.membership.learners, [...'ef']);
  assert.equal(reconfiguration.afterListener({ type: 'remove', node: 'a' }, learner), learner.membership);
});
