/**
 * No deterministic consensus protocol is certain to terminate (Fischer, Lynch and Paterson, 1985). In Paxos, a quorum
 * promises a ballot to one proposer, and the other starts a higher ballot before any acceptor has voted. The
 * counterexample repeats this for three ballots, and could continue forever.
 */
import type { AnyProcess } from '../../kernel/process.ts';
import type { Spec, World } from '../../kernel/spec.ts';
import type { Checked, Nodes } from '../entry.ts';
import { parliament, check as small } from './index.ts';
import { Acceptor, type Message, Proposer } from './paxos.ts';
import { consensus } from './spec.ts';

export * from './index.ts';

const BALLOTS = 3;

/** Counts its ballots that won a quorum of promises and still timed out. */
class Duellist extends Proposer {
  outdone = 0;

  override onTimer(): void {
    if (this.promises.size > this.acceptors.length / 2) this.outdone += 1;
    super.onTimer();
  }
}

export const nodes: Nodes = parliament(['a', 'b', 'c'], ['x', 'y'], (...given) => new Duellist(...given));

const hasVotes = (world: World): boolean => world.all(Acceptor).some(([, { vote }]) => vote !== null);

/** Nothing crashes in this search, so acceptors are certain to ignore old ballots too. */
function isObsolete({ ballot }: Message, receiver: AnyProcess): boolean {
  if (receiver instanceof Acceptor) return ballot < receiver.promised;
  return receiver instanceof Proposer && ballot < receiver.ballot;
}

export const check: Checked = { ...small, obsolete: isObsolete, budgets: { timers: BALLOTS }, prune: hasVotes };

export const spec: Spec = {
  invariants: {
    ...consensus.invariants,
    ends: (world) => {
      const outdone = world.all(Duellist).reduce((sum, [, each]) => sum + each.outdone, 0);
      return outdone < BALLOTS || hasVotes(world) ? null : `${outdone} ballots were promised, and nobody has voted yet`;
    },
  },
};
