import assert from 'node:assert/strict';
import { test } from 'node:test';
import { replicaWith } from '../../../test/simulation/replica-with.ts';
import { scenarioOf, storeScenario } from '../../../test/simulation/shipped.ts';
import { seedCount } from '../../../test/support/seeds.ts';
import type { Address } from '../../exports/kernel.ts';
import type { Membership, Replica, Vote } from '../../exports/protocols.ts';
import { storeNode } from '../../store/machine/node.ts';
import { storeTrial } from '../../store/verification/scenarios/system.ts';
import { Acceptor } from '../acceptor.ts';
import { type Candidate, Election } from '../election/election.ts';
import { Leader } from '../leader/leader.ts';
import type { Proposal } from '../leader/proposal.ts';
import { Learner } from '../learner.ts';
import type { Command, Execute, Promised, Read } from '../messages.ts';
import { Reader } from '../reads/reader.ts';
import type { Moment } from '../state-machine.ts';

/**
 * Mutants that each break one safety rule of the protocol. Two more fail too rarely for a few seeds, and are covered
 * elsewhere: promises lost in a crash by the model check, and ignored leases by a dedicated test.
 */
const MUTANTS: Readonly<Record<string, Parameters<typeof replicaWith>[0]>> = {
  'an acceptor that does not log its vote': {
    acceptor: class extends Acceptor {
      override vote(vote: Vote): void {
        this.promise(vote.ballot);
        this.log.put(vote);
      }
    },
  },

  'an acceptor that answers before its log is durable': {
    acceptor: class extends Acceptor {
      protected override send(...[to, message]: Parameters<Acceptor['send']>): void {
        super.send(to, message, { early: true });
      }
    },
  },

  'a candidate that is elected with one promise too few': {
    election: class extends Election {
      protected override isElected({ promises }: Candidate, { voters }: Membership): boolean {
        return promises.size >= Math.floor(voters.length / 2);
      }
    },
  },

  'a candidate that ignores the votes reported to it': {
    election: class extends Election {
      override onPromised(from: Address, promised: Promised, replica: Replica): Candidate | null {
        return super.onPromised(from, { ...promised, votes: [], complete: true }, replica);
      }
    },
  },

  'a leader that chooses a value with one vote too few': {
    leader: class extends Leader {
      protected override isChosen({ votes }: Proposal, { voters }: Membership): boolean {
        return votes.size >= Math.max(1, Math.floor(voters.length / 2));
      }
    },
  },

  'a leader that assumes a lease for as long as it leads': {
    leader: class extends Leader {
      override holdsLease(): boolean {
        return this.term !== null;
      }
    },
  },

  'a follower that reads without a read index': {
    reader: class extends Reader {
      override onRead(client: Address, read: Read, replica: Replica): void {
        super.onRead(client, { ...read, consistency: 'stale' }, replica);
      }
    },
  },

  'a leader that gives out a read index before it has finished the slot': {
    reader: class extends Reader {
      protected override canAnswer(reading, index, term, replica) {
        return super.canAnswer(reading, Math.min(index, term.recoveredThrough), term, replica);
      }
    },
  },

  'two concurrent membership changes': {
    leader: class extends Leader {
      override propose(replica: Replica): void {
        super.propose(replica);
        replica.reconfiguration.finish(null); // bug: treats the proposed change as chosen
      }

      protected override mayChangeMembers(): boolean {
        return true;
      }
    },
  },

  'a learner that executes duplicate commands': {
    learner: class extends Learner {
      protected override executeCommands(at: Moment, commands: readonly Command[], isLeader: boolean): number | null {
        const fresh = (command: Execute): Execute => ({ ...command, sequence: at.slot * 1_000 + command.sequence });
        const all = commands.map((command) => (command.type === 'execute' ? fresh(command) : command));
        return super.executeCommands(at, all, isLeader);
      }
    },
  },
};

/**
 * A scenario with frequent leader changes and message loss, so that each candidate lacks votes that other members have
 * cast.
 */
const ELECTIONS = JSON.stringify({
  system: 'store',
  nodes: 3,
  network: { loss: 0.2 },
  faults: [{ type: 'crash', atMs: 1_000, everyMs: 1_500, forMs: 700, nodes: ['leader'] }],
  workload: { clients: 4, keys: 2, thinkMs: 5 },
  durationMs: 8_000,
  healsWithinMs: 10_000,
});

/** A scenario with back-to-back membership changes and slow replies. */
const CHANGES = JSON.stringify({
  system: 'store',
  nodes: 3,
  network: { latency: { minMs: 20, meanMs: 30, maxMs: 60 } },
  membership: { spares: ['x', 'y', 'z'], meanGapMs: 30 },
  durationMs: 5_000,
  healsWithinMs: 10_000,
});

/** The scenario that exposes each mutant soonest, for mutants where that is not the scenario with all faults. */
const SCENARIOS: Readonly<Record<string, ReturnType<typeof scenarioOf>>> = {
  'a candidate that is elected with one promise too few': storeScenario(ELECTIONS, 'elections'),
  'a leader that assumes a lease for as long as it leads': scenarioOf('clock-drift'),
  'two concurrent membership changes': storeScenario(CHANGES, 'changes'),
};

/** The seed that last caught each mutant. The search for that mutant starts there. */
const FIRST_SEEDS: Readonly<Record<string, number>> = {
  'an acceptor that does not log its vote': 6,
  'an acceptor that answers before its log is durable': 12,
  'a candidate that ignores the votes reported to it': 4,
  'a leader that chooses a value with one vote too few': 13,
  'a candidate that is elected with one promise too few': 3,
  'a leader that gives out a read index before it has finished the slot': 13,
  'two concurrent membership changes': 3,
};

const SEEDS_MAX = 60;

test('elections among lagging members are safe', () => {
  const trial = storeTrial(storeScenario(ELECTIONS, 'elections'));
  for (let seed = 1; seed <= seedCount(6, 12); seed += 1)
    assert.equal(trial.run(trial.plan(seed)).failure, null, `seed ${seed}`);
});

test('concurrent membership changes are safe', () => {
  const trial = storeTrial(storeScenario(CHANGES, 'changes'));
  for (let seed = 1; seed <= 4; seed += 1) assert.equal(trial.run(trial.plan(seed)).failure, null, `seed ${seed}`);
});

for (const [name, roles] of Object.entries(MUTANTS)) {
  test(`simulation catches ${name}`, (t) => {
    const trial = storeTrial(SCENARIOS[name] ?? scenarioOf('everything'), {
      node: (options) => storeNode({ ...options, replica: replicaWith(roles) }),
    });
    const first = FIRST_SEEDS[name] ?? 1;
    for (let seed = first; seed < first + SEEDS_MAX; seed += 1) {
      const { failure } = trial.run(trial.plan(seed));
      if (failure === null) continue;
      t.diagnostic(`seed ${seed}: ${failure.property}: ${failure.what.split('\n')[0]}`);
      return;
    }
    assert.fail(`${SEEDS_MAX} seeds did not catch it`);
  });
}
