// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Group, Journal } from '../../test/simulation/group.ts';
import { replicaWith } from '../../test/simulation/replica-with.ts';
import { address, decode, encode } from '../exports/kernel.ts';
import { Replica } from '../exports/protocols.ts';
import { Leader } from './leader/leader.ts';
import { Learner } from './learner.ts';
import { commandBytes, type Slot } from './log.ts';
import type { ReplicaTimer, Request } from './messages.ts';
import type { Replica as CurrentReplica } from './replica.ts';
import type { Executed, Moment } from './state-machine.ts';

const PARTS = 300;

/** A state machine that executes a long command in steps, and writes a row in each. */
class Thinker extends Journal {
  private parts = 0;

  override apply(command: Uint8Array, at: Moment): Executed | null {
    const executed = super.apply(command, at);
    if (decode(command) !== 'long') return executed;
    this.parts = (this.parts + 1) % PARTS;
    return this.parts === 0 ? executed : null;
  }

  override read(): unknown[] {
    const rows = super.read();
    return rows.slice(0, rows.length - this.parts);
  }

  override reload(): boolean {
    this.parts = 0;
    return true;
  }
}

/**
 * A learner whose steps take 10 ms each, so that a long command takes three seconds, which exceeds the election
 * timeout.
 */
class SlowLearner extends Learner {
  protected override setTimer(timer: ReplicaTimer, minMs: number, maxMs?: number): void {
    super.setTimer(timer, timer === 'execute' ? 10 : minMs, maxMs);
  }
}

class Hasty extends SlowLearner {
  override get lastStartedSlot(): Slot {
    return this.chosen;
  }
}

function groupOf(learner: typeof SlowLearner): Group {
  return new Group('abc', { machine: Thinker, replica: replicaWith({ learner }), limits: { flushMs: 100 } });
}

const long = Array.from({ length: PARTS }, () => 'long');

/** Executes a short and then a long command in one slot, and meanwhile reads at the leader and at a follower. */
function readMeanwhile(learner: typeof SlowLearner): { readonly atLeader: unknown; readonly atFollower: unknown } {
  const group = groupOf(learner);
  const leader = group.lead();
  const [follower = ''] = group.others(leader);
  group.execute(leader, 'first');
  const ballot = group.replica(leader).acceptor.promised;
  const short = group.command(leader, 'short');
  const waiting = group.command(leader, 'long');
  assert.equal(group.outcome(short).type, 'answered');
  const [there, here] = [group.query(follower), group.query(leader)];
  const atLeader = group.outcome(here);
  assert.ok(!group.outcomes.has(waiting), 'the leader answers reads while it executes');
  const atFollower = group.outcome(there);
  assert.equal(group.outcome(waiting).type, 'answered');
  assert.equal(group.execute(leader, 'after'), PARTS + 3);
  assert.deepEqual(group.replica(leader).acceptor.promised, ballot, 'nobody else was elected');
  assert.ok(atLeader.type === 'answered' && atFollower.type === 'answered');
  return { atLeader: atLeader.reply, atFollower: atFollower.reply };
}

test('a long command blocks no other work, and reads during it see all acknowledged writes', () => {
  const { atLeader, atFollower } = readMeanwhile(SlowLearner);
  assert.deepEqual(atLeader, ['first', 'short']);
  assert.deepEqual(atFollower, ['first', 'short', ...long]);
  assert.deepEqual(readMeanwhile(Hasty).atFollower, ['first'], 'a follower that does not wait for it is found');
});

test("a faster follower does not reveal a long command's effects before the leader does", () => {
  class SlowWhileLeading extends Learner {
    protected override setTimer(timer: ReplicaTimer, minMs: number, maxMs?: number): void {
      super.setTimer(timer, timer === 'execute' && this.self.startsWith(`${leader}/`) ? 10 : minMs, maxMs);
    }
  }
  let leader = '';
  const group = groupOf(SlowWhileLeading);
  leader = group.lead();
  const [follower = ''] = group.others(leader);
  group.execute(leader, 'first');
  group.command(leader, 'long');
  group.run(100);
  const atFollower = group.outcome(group.query(follower));
  const atLeader = group.outcome(group.query(leader));
  assert.ok(atLeader.type === 'answered' && atFollower.type === 'answered');
  assert.deepEqual(atFollower.reply, ['first', ...long]);
  assert.deepEqual(atLeader.reply, atFollower.reply);
});

test('a crash in the middle of a long command executes it once, from the beginning', () => {
  for (const crashAfterMs of [5, 500, 2_500]) {
    const group = groupOf(SlowLearner);
    const leader = group.lead();
    group.execute(leader, 'first');
    const call = group.command(leader, 'long');
    group.run(crashAfterMs);
    for (const node of group.sim.nodes) group.sim.crash(node);
    for (const node of group.sim.nodes) group.sim.restart(node);
    group.execute(group.lead(), 'after');
    group.run(5_000);
    const expected = group.journal(group.lead());
    assert.ok(expected.length === 2 || expected.length === PARTS + 2, `${expected.length} rows, call ${call}`);
    for (const node of group.sim.nodes) assert.deepEqual(group.journal(node), expected);
  }
});

/** A leader that proposes every command without validating it, as in version 0.3. */
class UncheckedLeader extends Leader {
  override onRequest(request: Request, replica: CurrentReplica): void {
    if (this.term === null) return this.send(this.peer(replica.election.leader ?? ''), request);
    this.term.queue.push(request.command);
    this.term.queueBytes += commandBytes(request.command);
    this.propose(replica);
  }
}

/**
 * Sends a long command that acknowledges its own sequence number through a follower, then a valid command. Returns all
 * journals.
 */
function journalsAfterSelfAcknowledged(replica: typeof Replica): unknown[][] {
  const group = new Group('abc', { machine: Thinker, replica });
  const leader = group.lead();
  const [follower = ''] = group.others(leader);
  group.execute(leader, 'first');
  const [session = 0] = group.replica(leader).learner.sessions.sessions.keys();
  const sender = { client: address(follower, 'asker'), session, sequence: 9, acknowledged: 9, principal: '' };
  group.toReplica(follower, { type: 'request', command: { type: 'execute', ...sender, body: encode('long') } });
  group.run(1_000);
  group.execute(follower, 'after');
  group.run(1_000);
  return group.sim.nodes.map((node) => group.journal(node));
}

test('a forwarded command that acknowledges its own sequence number does not enter the log', () => {
  for (const journal of journalsAfterSelfAcknowledged(Replica)) assert.deepEqual(journal, ['first', 'after']);
});

test('a logged long command that acknowledges its own sequence number runs to completion', () => {
  for (const journal of journalsAfterSelfAcknowledged(replicaWith({ leader: UncheckedLeader })))
    assert.deepEqual(journal, ['first', ...long, 'after']);
});

test('a replica stops if its state machine reports a partly executed command as finished', () => {
  class Unfinished extends Journal {
    isMidCommand = false;

    override apply(command: Uint8Array, at: Moment): Executed | null {
      this.isMidCommand = true;
      return super.apply(command, at);
    }
  }
  const group = new Group('a', { machine: Unfinished });
  assert.throws(() => group.execute(group.lead(), 'first'), /no command may be partly executed/);
});
