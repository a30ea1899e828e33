// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { replicaWith } from '../../../test/simulation/replica-with.ts';
import { explore, type Input, processModel, type Result } from '../../exports/check.ts';
import { address, print } from '../../exports/kernel.ts';
import { NO_BALLOT } from '../ballot.ts';
import type { Replica } from '../replica.ts';
import { multiPaxosSpec } from '../verification/spec.ts';
import { journalNode, Synod, TimelessLeader, to } from '../verification/synod.fixture.ts';
import { type Membership, membershipOf } from './membership.ts';

const [A, B] = ['a', 'b'];
/** A replica accepts a leadership transfer from a leader of this ballot, regardless of its promise. */
const HIGH = { round: 9, node: A };

/**
 * Two voters depose each other, and each removes the other while it leads. This is the smallest scenario with
 * conflicting memberships.
 */
const INPUTS: readonly Input[] = [
  to(A, { type: 'takeOver', released: NO_BALLOT }),
  to(A, { type: 'changeMembership', client: address('client'), id: 1, change: { type: 'remove', node: B } }),
  to(B, { type: 'takeOver', released: HIGH }),
  to(B, { type: 'changeMembership', client: address('client'), id: 2, change: { type: 'remove', node: A } }),
  to(A, { type: 'takeOver', released: HIGH }),
  to(A, { type: 'request', command: { type: 'open', client: address('client'), nonce: 'a' } }),
];

function check(replica: typeof Replica): Result<unknown, unknown> {
  const initial: Membership = { ...membershipOf([A, B]), cluster: '1' };
  const define = journalNode(replica, initial);
  const model = processModel({
    ...multiPaxosSpec,
    nodes: new Map([A, B].map((node) => [node, define])),
    inputs: INPUTS,
    inputOrder: 'listed',
    network: 'fifo',
    budgets: {},
  });
  return explore(model, { limits: { states: 2_000_000 } });
}

describe('model check of two members that remove each other', () => {
  test('at most one value is chosen per slot in all 75,079 states', () => {
    const result = check(Synod);
    assert.equal(result.verdict, 'holds', print(result.violations[0]));
    assert.equal(result.states, 75_079);
  });

  const mutants: Readonly<Record<string, Parameters<typeof replicaWith>[0]>> = {
    'a change that takes effect before it is chosen': {
      leader: class extends TimelessLeader {
        override propose(replica: Replica): void {
          super.propose(replica);
          for (const { value } of this.term?.proposals.values() ?? []) {
            if (value.type === 'membership') replica.learner.membership = value.membership;
          }
        }
      },
    },
  };
  for (const [name, roles] of Object.entries(mutants)) {
    test(`the checker finds ${name}`, (t) => {
      const result = check(replicaWith(roles, Synod));
      t.diagnostic(`${result.verdict}: ${result.states} states`);
      assert.equal(result.verdict, 'violated');
    });
  }
});
