import type { World } from '../../kernel/spec.ts';
import { checksOf, type Variants } from '../entry.ts';
import { REPEATED_WRITES } from '../key-value-clients.ts';
import { Replica } from './chain-replication.ts';
import * as entry from './index.ts';

const append = (value: string) => ({ type: 'append', key: 'x', value }) as const;

const twoHaveJoined = (world: World): boolean => world.all(Replica).filter(([, { since }]) => since > 0).length === 2;

/** Each retry of an update adds to the history, so the search needs a bound. */
const hasManyRetries = (world: World): boolean => world.all(Replica).some(([, { history }]) => history.length > 3);

export const variants: Variants = checksOf(entry, {
  /** Two servers are removed, and join again one after the other. */
  'two-joiners': {
    nodes: entry.keyValueService(['head', 'middle', 'tail'], { operations: { ann: [append('1')] } }),
    check: {
      ...entry.check,
      crashing: ['middle', 'tail'],
      budgets: { crashes: 2, timers: 3 },
      goals: { twoHaveJoined },
    },
  },
  termination: {
    nodes: entry.keyValueService(['head', 'tail'], { operations: { ann: [append('1'), append('2')] } }),
    check: {
      timely: true,
      network: 'fifo',
      crashing: ['head', 'tail'],
      budgets: { crashes: 1 },
      prune: hasManyRetries,
    },
  },
  'late-duplicate': {
    nodes: entry.keyValueService(['head', 'tail'], REPEATED_WRITES),
    check: { budgets: { timers: 0, duplicates: 1 }, eventually: undefined },
  },
  'unsynced-writes': {
    nodes: entry.chain(['head', 'tail'], [1, 1]),
    check: { ...entry.check, disk: 'explicit', crashing: ['head', 'tail'] },
  },
});
