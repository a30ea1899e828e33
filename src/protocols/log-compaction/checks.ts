import { checksOf, type Variants } from '../entry.ts';
import type { Workload } from '../key-value-clients.ts';
import { crashStop } from '../recovery.ts';
import * as entry from './index.ts';
import { service, TWO_APPENDS } from './nodes.ts';
import { entriesAreKept, snapshotsAreComplete } from './spec.ts';

const OWN_KEYS: Workload = {
  operations: Object.fromEntries(['ann', 'bob', 'cid'].map((key) => [key, [{ type: 'put', key, value: '1' }]])),
};

export const variants: Variants = checksOf(entry, {
  /** Here a snapshot can be followed by an entry, and can arrive after a later entry. */
  'every-entry': {
    nodes: service(['b', 'c'], TWO_APPENDS, 1),
    check: { ...entry.check, eventually: undefined },
  },
  /** A snapshot has several keys and sessions, and is followed by several entries. */
  checkpoint: {
    nodes: service(['b'], OWN_KEYS, 1),
    check: {
      network: 'fifo',
      budgets: { timers: 0 },
      invariants: { ...entry.spec.invariants, snapshotsAreComplete },
      steps: { entriesAreKept },
    },
  },
  retries: {
    nodes: service(['b'], TWO_APPENDS, 1),
    check: { budgets: { timers: 1, crashes: 1, drops: 1 }, crashing: ['a', 'b'] },
  },
  'unsynced-writes': {
    nodes: service(['b'], TWO_APPENDS, 1),
    check: { disk: 'explicit', budgets: { timers: 0, crashes: 1 }, crashing: ['a', 'b'] },
  },
  termination: {
    nodes: crashStop(entry.nodes, ['c']),
    check: { timely: true, budgets: { timers: 2, crashes: 1 }, crashing: ['a', 'c'] },
  },
});
