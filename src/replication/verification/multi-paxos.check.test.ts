// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Journal } from '../../../test/simulation/group.ts';
import { replicaWith } from '../../../test/simulation/replica-with.ts';
import { explore, type Input, processModel, type Result } from '../../exports/check.ts';
import { type Address, type AnyProcess, address, type NodeDefinition } from '../../exports/kernel.ts';
import { type Ballot, compareBallots, NO_BALLOT } from '../ballot.ts';
import type { Candidate } from '../election/election.ts';
import type { Proposal } from '../leader/proposal.ts';
import { membershipOf } from '../membership/membership.ts';
import type { PaxosMessage, Promised } from '../messages.ts';
import { DEFAULT_LIMITS, DEFAULT_TIMING } from '../options.ts';
import type { Replica } from '../replica.ts';
import { multiPaxosSpec } from './spec.ts';
import { Synod, TimelessAcceptor, TimelessElection, TimelessLeader } from './synod.fixture.ts';

const NODES = ['a', 'b', 'c'];

function nodesOf(replica: typeof Replica): Map<string, NodeDefinition> {
  const timing = { ...DEFAULT_TIMING, leaseMs: 0 };
  const define: NodeDefinition = ({ node, life, storage: storageOf }) => {
    const storage = storageOf('replica');
    const [limits, initial, machine] = [DEFAULT_LIMITS, membershipOf(NODES), new Journal(storage)];
    const process = new replica({ node, life, timing, limits, initial, storage, machine });
    return new Map<string, AnyProcess>([['replica', process]]);
  };
  return new Map(NODES.map((node) => [node, define]));
}

function to(node: string, message: PaxosMessage): Input {
  return { to: address(node, 'replica'), message };
}

/** Two nodes campaign for leadership, and each receives a command to propose. */
const DUEL: readonly Input[] = ['a', 'c'].flatMap((node) => [
  to(node, { type: 'takeOver', released: NO_BALLOT }),
  to(node, { type: 'request', command: { type: 'open', client: address('client'), nonce: node } }),
]);

function check(replica: typeof Replica, crashes: number): Result<unknown, unknown> {
  const model = processModel({
    ...multiPaxosSpec,
    nodes: nodesOf(replica),
    inputs: DUEL,
    inputOrder: 'listed',
    network: 'fifo',
    budgets: { crashes },
    crashing: ['b'],
  });
  return explore(model, { limits: { states: 3_000_000 } });
}

describe('model check of two proposers and three acceptors', () => {
  test('at most one value is chosen per slot in all 86,947 states', () => {
    const result = check(Synod, 0);
    assert.equal(result.verdict, 'holds');
    assert.equal(result.states, 86_947);
    for (const [goal, witness] of Object.entries(result.goals)) assert.ok(witness !== null, `never: ${goal}`);
  });
});

describe('the model checker catches these mutants:', () => {
  const mutants: Readonly<Record<string, Parameters<typeof replicaWith>[0]>> = {
    'an acceptor that forgets its promise in a crash': {
      acceptor: class extends TimelessAcceptor {
        override promise(ballot: Ballot): void {
          if (compareBallots(ballot, this.promised) > 0) this.promised = ballot;
        }
      },
    },
    'a candidate that is elected with a single promise': {
      election: class extends TimelessElection {
        protected override isElected({ promises }: Candidate): boolean {
          return promises.size > 0;
        }
      },
    },
    'a candidate that ignores the votes reported to it': {
      election: class extends TimelessElection {
        override onPromised(from: Address, promised: Promised, replica: Replica): Candidate | null {
          return super.onPromised(from, { ...promised, votes: [] }, replica);
        }
      },
    },
    'a leader that chooses a value with a single vote': {
      leader: class extends TimelessLeader {
        protected override isChosen({ votes }: Proposal): boolean {
          return votes.size > 0;
        }
      },
    },
  };

  for (const [name, roles] of Object.entries(mutants)) {
    test(name, (t) => {
      const result = check(replicaWith(roles, Synod), name.endsWith('crash') ? 1 : 0);
      assert.equal(result.verdict, 'violated');
      const [violation] = result.violations;
      assert.equal(violation?.type, 'invariant');
      t.diagnostic(`${violation.reason}: after ${violation.run.steps.length} steps, ${result.states} states`);
    });
  }
});
