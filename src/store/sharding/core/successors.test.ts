// Slow: the quick run omits this file.
/**
 * Tests, in virtual time, when the core's leader hands a member's vote to its successor. Requests go through node a,
 * which never stops.
 */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { address } from '../../../exports/kernel.ts';
import { everyone, isMember, isVoter } from '../../../replication/membership/membership.ts';
import { pairsIn } from '../../../replication/membership/succession.ts';
import { REPLICA } from '../../machine/process-names.ts';
import { shardableNode } from '../node.ts';
import { PlacedCluster } from '../placement/placed.fixture.ts';
import { DEFAULT_SETTINGS } from '../placement/settings.ts';
import { CoreReplica } from './replica.ts';

/** The learners of a sharded store are passive, as in a large cluster. */
const PASSIVE = { passiveLearnersMin: 1 };

class Deploy extends PlacedCluster {
  readonly #limits: object;

  constructor(isSharded: boolean, learners: string[] = [], limits: object = {}) {
    super(['a', 'b', 'c'], learners, {}, limits);
    this.#limits = limits;
    this.put('before');
    if (isSharded) this.growBy({ deadMs: DEFAULT_SETTINGS.deadMs });
    this.lead('a');
  }

  core(node: string): CoreReplica {
    const core = this.simulation.process(address(node, REPLICA));
    assert(core instanceof CoreReplica);
    return core;
  }

  lead(heir: string): void {
    for (let attempt = 0; !this.core(heir).isLeader; attempt += 1) {
      assert(attempt < 20, `${heir} does not become the leader`);
      for (const node of this.members.voters) this.simulation.deliver(node, REPLICA, { type: 'abdicate', heir });
      this.wait(300);
    }
  }

  addSuccessor(node: string, predecessor: string): this {
    assert.equal(this.changeMembers({ type: 'addSuccessor', node, predecessor, to: { peer: null, client: '' } }), null);
    this.simulation.add(node, shardableNode({ initial: null, limits: this.#limits }));
    this.wait(1_000);
    return this;
  }

  barrier(): string | null {
    return this.changeMembers({ type: 'barrier', node: 'a' });
  }

  isTakingOver(node: string): boolean {
    return this.members.successors?.get(node)?.isTakingOver ?? false;
  }

  /** Asserts that the membership stays the same, and that no successor gets a replica. */
  assertNothingMoves(ms: number): void {
    const before = this.members;
    const successors = pairsIn(before).map(({ successor }) => successor);
    this.assertNever(() => this.members !== before || successors.some((node) => this.held(node) > 0), ms);
  }

  /**
   * Waits until the membership has these voters and learners, and checks that only the voters have replicas, with all
   * the data.
   */
  assertEndsWith(voters: string[], learners: string[] = []): void {
    const roles = () => [this.members.voters.toSorted(), this.members.learners.toSorted()];
    const isDone = () => roles().join(' ') === [voters, learners].join(' ');
    this.simulation.run({ until: isDone, untilMs: this.simulation.nowMs + 90_000 });
    assert.deepEqual(roles(), [voters, learners]);
    this.until(() => this.map.groups.keys().every((group) => this.isAt(group, voters)));
    this.put('after');
    this.assertWhole();
  }
}

for (const isSharded of [false, true]) {
  describe(isSharded ? 'successors in a sharded store' : 'successors in an unsharded store', () => {
    const paired = () => new Deploy(isSharded).addSuccessor('c.2', 'c');

    test('a member keeps its vote while both it and its replacement are up, whichever member leads', () => {
      const deploy = paired();
      for (const leader of 'acb') {
        deploy.lead(leader);
        deploy.assertNothingMoves(3_500);
      }
      deploy.assertEndsWith(['a', 'b', 'c'], ['c.2']);
    });

    test('a leader that was paused does not count that pause as its peers being unresponsive', () => {
      const deploy = paired();
      // No other member can be elected, and the predecessor is the last to respond again.
      for (const node of ['a', 'b', 'c.2']) deploy.simulation.pause(node, 70_000);
      deploy.simulation.pause('c', 72_000);
      deploy.assertNothingMoves(74_000);
      deploy.simulation.pause('a', 4_000);
      deploy.assertNothingMoves(6_000);
    });

    test("a member's vote passes to its replacement after the member is unreachable for three seconds, and not before", () => {
      const deploy = paired();
      deploy.simulation.pause('c', 2_500);
      deploy.assertNothingMoves(4_000);
      deploy.simulation.crash('c');
      deploy.assertNothingMoves(2_800);
      deploy.wait(600);
      assert.ok(deploy.isTakingOver('c.2') || isVoter(deploy.members, 'c.2'));
      deploy.assertEndsWith(['a', 'b', 'c.2']);
      assert.ok(!('successors' in deploy.members));
    });

    test('if a leader that is being replaced dies, the next leader waits three seconds before giving its vote to the replacement', () => {
      const deploy = paired();
      deploy.lead('c');
      deploy.wait(3_000);
      deploy.simulation.crash('c');
      deploy.assertNothingMoves(3_000);
      deploy.assertEndsWith(['a', 'b', 'c.2']);
    });

    test('a replacement that stops while the member it would replace is up gets no replica, and is removed after a minute', () => {
      const deploy = paired();
      deploy.simulation.crash('c.2');
      deploy.assertNothingMoves(59_500);
      deploy.wait(1_500);
      assert.deepEqual(deploy.members.removed, ['c.2']);
      deploy.assertEndsWith(['a', 'b', 'c']);
    });

    test('while a member and its replacement are both down neither is removed, and the replacement gets the vote if it returns first', () => {
      const deploy = paired();
      for (const node of ['c', 'c.2']) deploy.simulation.crash(node);
      deploy.assertNothingMoves(62_000);
      deploy.simulation.restart('c.2');
      deploy.assertEndsWith(['a', 'b', 'c.2']);
    });

    test('of several replacements for a dead member, the newest running one gets the vote, and the others stand by to replace it', () => {
      const deploy = paired().addSuccessor('c.3', 'c.2').addSuccessor('c.4', 'c');
      for (const node of ['c', 'c.4']) deploy.simulation.crash(node);
      deploy.assertEndsWith(['a', 'b', 'c.3'], ['c.2', 'c.4']);
      assert.deepEqual(
        pairsIn(deploy.members).map(({ predecessor }) => predecessor),
        ['c.3', 'c.3'],
      );
      deploy.simulation.crash('c.3');
      deploy.assertEndsWith(['a', 'b', 'c.2'], ['c.4']);
    });

    test("the wait for pending membership changes fails from a member's death until its replacement has taken its place", () => {
      const deploy = paired().addSuccessor('b.2', 'b');
      assert.equal(deploy.barrier(), null);
      deploy.simulation.crash('c');
      assert.match(deploy.barrier() ?? 'passed', /c is not responding/);
      for (let attempt = 0; deploy.barrier() !== null; attempt += 1) assert(attempt < 100);
      assert.ok(!isMember(deploy.members, 'c'));
      deploy.simulation.crash('b');
      deploy.assertEndsWith(['a', 'b.2', 'c.2']);
    });

    /** Kills c.2 as soon as it is marked as taking over, while c is down. */
    function interrupted(): Deploy {
      const deploy = paired();
      deploy.simulation.crash('c');
      deploy.until(() => deploy.isTakingOver('c.2'));
      deploy.simulation.crash('c.2');
      deploy.wait(4_000);
      assert.ok(!isVoter(deploy.members, 'c.2'));
      deploy.put('meanwhile');
      return deploy;
    }

    test("a replacement that dies while taking over a dead member's vote gets the vote once it restarts", () => {
      const deploy = interrupted();
      assert.match(deploy.barrier() ?? 'passed', /c\.2 is still taking over/);
      deploy.simulation.restart('c.2');
      deploy.assertEndsWith(['a', 'b', 'c.2']);
    });

    test("a replacement that dies while taking over a dead member's vote is superseded by another replacement", () => {
      interrupted().addSuccessor('c.3', 'c').assertEndsWith(['a', 'b', 'c.3']);
    });

    test("a replacement that dies while taking over a member's vote is removed if that member returns", () => {
      const deploy = interrupted();
      deploy.simulation.restart('c');
      deploy.assertEndsWith(['a', 'b', 'c']);
    });

    test('a replacement that dies just after becoming a voter finishes replacing the old member when it restarts', () => {
      const deploy = paired();
      deploy.simulation.crash('c');
      deploy.until(() => isVoter(deploy.members, 'c.2'));
      deploy.simulation.crash('c.2');
      deploy.wait(4_000);
      deploy.simulation.restart('c.2');
      deploy.assertEndsWith(['a', 'b', 'c.2']);
    });
  });
}

test("a member that an operator drains passes its replicas and its vote to its own replacement, not to another member's", () => {
  const deploy = new Deploy(true).addSuccessor('b.2', 'b').addSuccessor('c.2', 'c');
  assert.equal(deploy.wish({ type: 'drain', node: 'c' }), null);
  deploy.assertEndsWith(['a', 'b', 'c.2'], ['b.2']);
});

test('a passive learner is not presumed dead when it gets a replacement, which becomes passive after taking its place', () => {
  const deploy = new Deploy(true, ['d', 'e'], PASSIVE);
  const passive = () =>
    everyone(deploy.members).filter((node) => deploy.core('a').passiveLearners?.isPassive(node, deploy.members));
  deploy.wait(4_000);
  assert.deepEqual(passive(), ['d', 'e']);
  deploy.simulation.pause('d', 2_000);
  deploy.addSuccessor('d.2', 'd').assertNothingMoves(4_000);
  assert.deepEqual(passive(), ['e']);
  assert.equal(deploy.barrier(), null);
  deploy.simulation.crash('d');
  deploy.until(() => !isMember(deploy.members, 'd'));
  assert.deepEqual(passive(), ['e', 'd.2']);
  deploy.assertWhole();
});

test("a replacement's wait for pending membership changes fails if automatic moves are off, so the old member cannot be drained", () => {
  const deploy = new Deploy(true).addSuccessor('c.2', 'c');
  deploy.growBy({ movesMax: 0 });
  assert.equal(deploy.barrier(), null, 'a closing member need not wait');
  assert.match(deploy.changeMembers({ type: 'barrier', node: 'c.2' }) ?? '', /automatic moves are turned off/);
});
