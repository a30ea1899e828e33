// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Journal } from '../../../test/simulation/group.ts';
import { replicaWith } from '../../../test/simulation/replica-with.ts';
import { explore, type HistoryFold, type Input, processModel, type Result } from '../../exports/check.ts';
import { type Address, address, encode, type NodeDefinition, nodeOf, print } from '../../exports/kernel.ts';
import { Acceptor } from '../acceptor.ts';
import type { Ballot } from '../ballot.ts';
import type { Term } from '../leader/leader.ts';
import { NO_SLOT, slotAfter } from '../log.ts';
import { everyone, type Membership, membershipOf } from '../membership/membership.ts';
import type { Heartbeat, PaxosMessage, ReadIndex, ReplicaTimer } from '../messages.ts';
import { DEFAULT_LIMITS, DEFAULT_TIMING, type ReadMode } from '../options.ts';
import type { Replica } from '../replica.ts';
import { NO_SESSION } from '../sessions/sessions.ts';
import { Synod, TimelessElection, TimelessLeader, to } from '../verification/synod.fixture.ts';
import { Reader } from './reader.ts';

// Real replicas with arbitrary clocks. A clock decides only when a lease ends and when a new leader's wait ends, so the
// model takes the worst of both: no leader's lease ever ends, and no new leader waits. Any other clock allows a subset
// of these runs. `a` leads at first, and `c` takes over. They cannot reach each other, so `b` is in every quorum. `d` is
// a learner that still follows `a`.

const CLIENT = address('client');
/** The directed links on which leaders and candidates may send, as sender and receiver. */
const LINKS = ['ab', 'cb', 'ce'];
const FIRST: Ballot = { round: 1, node: 'a' };

/** An acceptor whose granted leases expire at once, so that no candidate waits. */
class HastyAcceptor extends Acceptor {
  override leaseLeftMs(): number {
    return 0;
  }
}

/** A leader whose lease lasts forever, because the model's clocks are frozen. */
class FrozenLeader extends TimelessLeader {
  override onHeartbeatTimer({ timing }: Replica): void {
    if (this.term !== null) this.term.leaseMs = timing.leaseMs;
  }

  protected override send(...[at, message, departure]: Parameters<TimelessLeader['send']>): void {
    if (isLinked(this.self, at)) super.send(at, message, departure);
  }
}

class ModelElection extends TimelessElection {
  protected override send(...[at, message, departure]: Parameters<TimelessElection['send']>): void {
    if (isLinked(this.self, at)) super.send(at, message, departure);
  }
}

/**
 * A reader that starts heartbeats for lease reads as it does for quorum reads, because the model has no periodic
 * heartbeats.
 */
class ModelReader extends Reader {
  protected override setTimer(_timer: ReplicaTimer): void {
    super.setTimer('askIndex', 0);
  }

  override onReadIndexTimer(replica: Replica): void {
    super.onReadIndexTimer(replica);
    if (this.unconfirmed.length > 0 && replica.leader.term?.beat === 0) replica.leader.sendHeartbeat('abc', replica);
  }
}

function isLinked(from: Address, at: Address): boolean {
  return at === CLIENT || from === at || LINKS.includes(nodeOf(from) + nodeOf(at));
}

const read = (node: string, id: number): Input => ({
  ...to(node, { type: 'read', id, query: null, consistency: 'linearizable' }),
  from: CLIENT,
});

function write(node: string): Input {
  const at = { client: CLIENT, session: NO_SESSION, sequence: 1, acknowledged: 0, principal: '' };
  return to(node, { type: 'request', command: { type: 'execute', ...at, body: encode('written') } });
}

const TAKE_OVER = to('c', { type: 'takeOver', released: FIRST });

interface History {
  /** Whether a client has seen the write, in its reply or in a read. */
  readonly isRevealed: boolean;
  /** The reads that arrived after a client had seen the write. */
  readonly lateReads: readonly number[];
  readonly isStale: boolean;
  readonly isAnswered: boolean;
}

const HISTORY: HistoryFold<History> = {
  start: { isRevealed: false, lateReads: [], isStale: false, isAnswered: false },
  next: (history, seen) => {
    if (seen.type === 'output') return history;
    const message = (seen.type === 'input' ? seen.message : seen.message.message) as PaxosMessage;
    if (message.type === 'read' && history.isRevealed)
      return { ...history, lateReads: [...history.lateReads, message.id] };
    if (message.type === 'reply') return { ...history, isRevealed: true };
    if (message.type !== 'readReply') return history;
    const hasWrite = Array.isArray(message.reply) && message.reply.length > 0;
    return {
      ...history,
      isRevealed: history.isRevealed || hasWrite,
      isStale: history.isStale || (!hasWrite && history.lateReads.includes(message.id)),
      isAnswered: true,
    };
  },
};

interface Scenario {
  readonly inputs: readonly Input[];
  /** The members whose mode is `quorum`. */
  readonly quorum: string;
  /** The members that waive their lease. */
  readonly waiving?: string;
  readonly membership?: Membership;
}

const THREE_VOTERS = { ...membershipOf([...'abc']), learners: ['d'] };

const SCENARIOS = {
  'a deposed leader': { inputs: [read('a', 1), TAKE_OVER, write('c'), read('a', 2)], quorum: 'abcd' },
  'a follower of a deposed leader with lease reads': {
    inputs: [read('a', 1), TAKE_OVER, write('c'), read('d', 2)],
    quorum: 'd',
  },
  'a voter that followed a deposed leader': {
    inputs: [read('b', 1), TAKE_OVER, write('c'), read('b', 2)],
    quorum: 'abcd',
  },
  "a deposed leader that gets a voter's earlier request": {
    inputs: [read('b', 1), TAKE_OVER, write('c'), read('a', 2)],
    quorum: 'abcd',
  },
  // With majorities of three, `b` votes for the write, and so stops following `a`. In this case, only its promise
  // reveals the new leader.
  'a voter that has promised a new leader, and still follows the old one': {
    inputs: [TAKE_OVER, write('c'), read('b', 1)],
    quorum: 'abce',
    membership: membershipOf([...'abce'], { prepare: 3, accept: 2 }),
  },
  'a deposed leader that has waived its lease, among members with lease reads': {
    inputs: [read('a', 1), TAKE_OVER, write('c'), read('d', 2)],
    quorum: '',
    waiving: 'a',
  },
  'a voter of a new leader': { inputs: [write('a'), TAKE_OVER, read('b', 1)], quorum: 'abcd' },
  'a new leader': { inputs: [write('a'), TAKE_OVER, read('c', 1)], quorum: 'abcd' },
} satisfies Record<string, Scenario>;

type Roles = Parameters<typeof replicaWith>[0];

function check(
  { inputs, quorum, waiving = '', membership = THREE_VOTERS }: Scenario,
  mutant: Roles = {},
): Result<unknown, unknown> {
  const Base = replicaWith(
    { acceptor: HastyAcceptor, election: ModelElection, leader: FrozenLeader, reader: ModelReader, ...mutant },
    Synod,
  );
  class Started extends Base {
    override onStart(): void {
      super.onStart();
      this.acceptor.promised = FIRST;
      this.acceptor.durablePromise = FIRST;
      this.election.leader = 'a';
      if (this.node !== 'a') return;
      const replies = { promises: new Set('ab'), pages: new Map(), votes: new Map() };
      this.leader.lead(
        { type: 'candidate', ballot: FIRST, released: null, from: slotAfter(NO_SLOT), ...replies },
        this,
      );
    }
  }
  const initial = { ...membership, cluster: '1' };
  const define: NodeDefinition = ({ node, life, storage: storageOf }) => {
    const storage = storageOf('replica');
    const reads: ReadMode = quorum.includes(node) ? 'quorum' : 'lease';
    const options = { node, life, timing: DEFAULT_TIMING, limits: DEFAULT_LIMITS, initial, reads, storage };
    return new Map([
      ['replica', new Started({ ...options, waivesLease: waiving.includes(node), machine: new Journal(storage) })],
    ]);
  };
  const model = processModel({
    nodes: new Map(everyone(membership).map((node) => [node, define])),
    inputs,
    inputOrder: 'listed',
    network: 'multiset',
    history: HISTORY,
    invariants: { noStaleRead: ({ history }) => (history.isStale ? 'a read misses the write' : null) },
    goals: {
      readIsAnswered: ({ history }) => history.isAnswered,
      readFollowsWrite: ({ history }) => history.lateReads.length > 0,
    },
  });
  return explore(model, { limits: { states: 1_000_000 } });
}

for (const [name, scenario] of Object.entries(SCENARIOS)) {
  test(`with any clocks, no quorum read is stale at ${name}`, (t) => {
    const { verdict, states, goals, violations } = check(scenario);
    t.diagnostic(`${states} states`);
    assert.equal(verdict, 'holds', print(violations[0]));
    for (const [goal, witness] of Object.entries(goals)) assert.ok(witness !== null, `never: ${goal}`);
  });
}

const DEPOSED = SCENARIOS['a deposed leader'];

const MUTANTS: Readonly<Record<string, readonly [Scenario, Roles]>> = {
  'lease reads': [{ ...DEPOSED, quorum: '' }, {}],
  'a read that joins a round which began before it arrived': [
    DEPOSED,
    {
      reader: class extends ModelReader {
        protected override confirmingBeat({ beat }: Term): number {
          return Math.max(1, beat);
        }
      },
    },
  ],
  'a leader that confirms itself': [
    DEPOSED,
    {
      reader: class extends ModelReader {
        protected override isConfirmedByQuorum(beat: number, { leader, node }: Replica): boolean {
          return (leader.term?.progress.get(node)?.beat ?? 0) >= beat;
        }
      },
    },
  ],
  'an acceptor that acknowledges a heartbeat below its promise': [
    DEPOSED,
    {
      acceptor: class extends HastyAcceptor {
        override onHeartbeat(from: Address, heartbeat: Heartbeat): boolean {
          return super.onHeartbeat(from, { ...heartbeat, ballot: this.promised });
        }
      },
    },
  ],
  "a leader that ignores its follower's mode": [
    SCENARIOS['a follower of a deposed leader with lease reads'],
    {
      reader: class extends ModelReader {
        override noteReadMode(): void {}
      },
    },
  ],
  "a leader that does not compare its follower's promise": [
    SCENARIOS['a voter that has promised a new leader, and still follows the old one'],
    {
      reader: class extends ModelReader {
        protected override leadsWith(_promised: Ballot, replica: Replica): boolean {
          return super.leadsWith(replica.acceptor.promised, replica);
        }
      },
    },
  ],
  "a leader that counts a learner's promise": [
    SCENARIOS['a follower of a deposed leader with lease reads'],
    {
      reader: class extends ModelReader {
        protected override formsQuorumWith(): boolean {
          return true;
        }
      },
    },
  ],
  "a leader that lets a follower's promise confirm other reads": [
    SCENARIOS["a deposed leader that gets a voter's earlier request"],
    {
      reader: class extends ModelReader {
        override onReadIndex(follower: Address, request: ReadIndex, replica: Replica): void {
          super.onReadIndex(follower, request, replica);
          const { term } = replica.leader;
          const own = term?.progress.get(replica.node);
          if (own !== undefined) term?.progress.set(nodeOf(follower), own);
          this.answerConfirmed(replica);
        }
      },
    },
  ],
  'a new leader that answers before it has executed what it recovered': [
    SCENARIOS['a new leader'],
    {
      reader: class extends ModelReader {
        protected override canAnswer(): boolean {
          return true;
        }
      },
    },
  ],
};

for (const [name, [scenario, roles]] of Object.entries(MUTANTS)) {
  test(`the checker finds a stale read with ${name}`, (t) => {
    const { violations, states } = check(scenario, roles);
    t.diagnostic(`${states} states`);
    assert.equal(violations[0]?.type, 'invariant');
  });
}
