// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { explore, processModel, type Result } from '../../exports/check.ts';
import { address, encode, type NodeDefinition, type World } from '../../exports/kernel.ts';
import { NO_BALLOT } from '../ballot.ts';
import { membershipOf } from '../membership/membership.ts';
import { Replica } from '../replica.ts';
import { journalNode, Synod, to } from '../verification/synod.fixture.ts';
import { SessionClient } from './session-client.ts';
import type { CallOutcome, SessionClientMessage } from './session-messages.ts';

const [A, B] = [address('a', 'replica'), address('b', 'replica')];

/** A session client without timeouts, which resends only after a refusal or a leader change. */
class Client extends SessionClient {
  outcome: CallOutcome | null = null;
  protected override setTimer(): void {}
  protected override output(outcome: CallOutcome): void {
    this.outcome = outcome;
  }
}

function executions(world: World): number {
  return Math.max(...world.all(Replica).map(([, { learner }]) => [...learner.storage.entries('j', 'k')].length));
}

function isAnswered(world: World): boolean {
  return world.all(Client).some(([, { outcome }]) => outcome?.type === 'answered');
}

/** Model-checks one command that is sent while leadership moves from `a` to `b`. */
function check(Kind: typeof Client): Result<unknown, unknown> {
  const replica = journalNode(Synod, membershipOf(['a', 'b']));
  const client: NodeDefinition = ({ node }) => new Kind({ node, life: 1, replica: [A, B], retryMs: 1, secret: 's' });
  const toClient = (message: SessionClientMessage) => ({ to: address('client'), message });
  const model = processModel({
    nodes: new Map(Object.entries({ a: replica, b: replica, client })),
    inputs: [
      to('a', { type: 'takeOver', released: NO_BALLOT }),
      toClient({ type: 'call', id: 1, body: encode('x'), timeoutMs: 1 }),
      to('b', { type: 'takeOver', released: { round: 1, node: 'a' } }),
      toClient({ type: 'leaderFound', leader: B, round: 2 }),
    ],
    inputOrder: 'listed',
    network: 'fifo',
    invariants: {
      atMostOnce: (world) => (executions(world) > 1 ? 'the command was executed twice' : null),
      answeredIsExecuted: (world) => (isAnswered(world) && executions(world) === 0 ? 'it was not executed' : null),
    },
    goals: { isAnswered },
  });
  return explore(model, { limits: { states: 200_000 } });
}

test("a native client's command is executed exactly once in every interleaving of a failover", () => {
  const result = check(Client);
  assert.deepEqual([result.verdict, result.states], ['holds', 57_911]);
  for (const [goal, witness] of Object.entries(result.goals)) assert.ok(witness !== null, `never: ${goal}`);
});

test('the checker catches a client that opens a new session with each leader', () => {
  class Forgetful extends Client {
    override onMessage(from: typeof A, message: SessionClientMessage): void {
      if (message.type === 'leaderFound') this.session = { type: 'none' };
      super.onMessage(from, message);
    }
  }
  const [violation] = check(Forgetful).violations;
  assert.equal(violation?.type, 'invariant');
  assert.match(violation.reason, /executed twice/);
});
