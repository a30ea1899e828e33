import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { replicaWith } from '../../../test/simulation/replica-with.ts';
import { explore, type Input, processModel, type Result } from '../../exports/check.ts';
import { address, afterPrefix, encode, type NodeId, print } from '../../exports/kernel.ts';
import { NO_BALLOT } from '../ballot.ts';
import { type Membership, membershipOf } from '../membership/membership.ts';
import type { SnapshotRows } from '../messages.ts';
import { DEFAULT_LIMITS } from '../options.ts';
import { Replica } from '../replica.ts';
import { multiPaxosSpec } from '../verification/spec.ts';
import { journalNode, Synod, TimelessCatchUp, to } from '../verification/synod.fixture.ts';

const [A, B] = ['a', 'b'];
/** Limits that send one row per message, and truncate the log as soon as it is flushed. */
const LIMITS = { ...DEFAULT_LIMITS, pageBytesMax: 1, retainedBytes: 0, flushBytes: 1 };

function write(sequence: number): Input {
  const at = { client: address('client'), session: 1, sequence, acknowledged: 0, principal: '' };
  return to(A, { type: 'request', command: { type: 'execute', ...at, body: encode(sequence) } });
}

/** A writes and truncates its log while B is away, and does both again while B catches up. */
const INPUTS: readonly Input[] = [
  to(A, { type: 'takeOver', released: NO_BALLOT }),
  to(A, { type: 'request', command: { type: 'open', client: address('client'), nonce: 'a' } }),
  write(1),
  to(A, { type: 'settle' }),
  write(2),
  to(A, { type: 'settle' }),
  write(3),
];

function check(replica: typeof Replica): Result<unknown, unknown> {
  const initial: Membership = { ...membershipOf([A]), learners: [B], cluster: '1' };
  const define = journalNode(replica, initial, LIMITS);
  const model = processModel({
    ...multiPaxosSpec,
    nodes: new Map([A, B].map((node) => [node, define])),
    inputs: INPUTS,
    inputOrder: 'listed',
    network: 'fifo',
    budgets: { crashes: 1 },
    crashing: [B],
    goals: {
      receives: (world) => world.all(Replica).some(([, { catchUp }]) => catchUp.position !== null),
      catchesUp: (world) => {
        const [a, b] = world.all(Replica).map(([, each]) => each);
        return (b?.acceptor.log.base ?? 0) > 0 && b?.learner.chosen === a?.learner.chosen;
      },
    },
  });
  return explore(model, { limits: { states: 3_000_000 } });
}

describe('model check of snapshot catch-up during concurrent writes', () => {
  test('both members end with the same rows in all 177,668 states', () => {
    const result = check(Synod);
    assert.equal(result.verdict, 'holds', print(result.violations[0]));
    assert.equal(result.states, 177_668);
    for (const [goal, witness] of Object.entries(result.goals)) assert.ok(witness !== null, `never: ${goal}`);
  });

  test('the checker catches a receiver that completes a snapshot before its last rows arrive', () => {
    class Hasty extends TimelessCatchUp {
      override onSnapshotRows(message: SnapshotRows, source: NodeId, replica: Replica): void {
        super.onSnapshotRows(message, source, replica);
        const end = afterPrefix(replica.learner.machine.rows);
        if (this.position === null || this.position.next >= end) return;
        this.position = { ...this.position, next: end };
        this.fetchFrom(source, replica);
      }
    }
    const result = check(replicaWith({ catchUp: Hasty }, Synod));
    assert.equal(result.verdict, 'violated');
  });
});
