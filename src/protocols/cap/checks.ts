import { address } from '../../kernel/address.ts';
import { checksOf, type Variants } from '../entry.ts';
import { observed } from '../observed.ts';
import { Client } from './cap.ts';
import * as entry from './index.ts';
import { atomicHistory } from './spec.ts';

const ObservedClient = observed(Client);

export const variants: Variants = checksOf(entry, {
  history: {
    nodes: { ...entry.nodes, client: () => new ObservedClient([address('first'), address('second')], 2) },
    check: { timely: true, budgets: { crashes: 1, duplicates: 1 }, crashing: ['first', 'second'], ...atomicHistory },
  },
  'unsynced-writes': { check: { ...entry.check, disk: 'explicit' } },
});
