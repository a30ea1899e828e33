import { checksOf, type Variants } from '../entry.ts';
import { crashStop } from '../recovery.ts';
import * as entry from './index.ts';
import { LossyProposer } from './lossy-proposer.ts';
import { conflictingVotes, timelySpec } from './spec.ts';

export const variants: Variants = checksOf(entry, {
  /** With an even number of acceptors, half is not a majority. */
  termination: {
    nodes: entry.parliament(['a', 'b'], ['x', 'y']),
    check: { timely: true, budgets: { crashes: 1 }, crashing: ['a', 'y'], ...timelySpec },
  },
  /** One proposer must finish although an acceptor never returns, and must not count a reply twice. */
  'minority-stops': {
    nodes: crashStop(entry.parliament(['a', 'b', 'c'], ['x']), ['c']),
    check: { timely: true, budgets: { crashes: 1, duplicates: 1 }, crashing: ['c'], ...timelySpec },
  },
  /** A proposer starts a second ballot, after a timeout or a crash, while replies to its first are in flight. */
  retries: { nodes: entry.parliament(['a', 'b'], ['x']), check: { budgets: { timers: 1, crashes: 1 } } },
  /** Four ballots, so that a quorum reports votes for different values. */
  'conflicting-votes': {
    nodes: entry.parliament(['a', 'b', 'c'], ['x', 'y', 'z'], (...given) => new LossyProposer(...given)),
    check: {
      obsolete: entry.check['obsolete'],
      unordered: ['promises', 'accepted'],
      budgets: { timers: 1 },
      goals: { conflictingVotes },
    },
  },
  'unsynced-writes': {
    nodes: entry.parliament(['a', 'b'], ['x']),
    check: { disk: 'explicit', budgets: { timers: 0, crashes: 1 } },
  },
});
