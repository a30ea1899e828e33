import { checksOf, type Variants } from '../entry.ts';
import * as entry from './index.ts';
import { allWorkersFinish } from './spec.ts';

export const variants: Variants = checksOf(entry, {
  termination: {
    check: {
      timely: true,
      budgets: { crashes: 1, drops: 1 },
      crashing: ['lock', 'storage'],
      eventually: { allWorkersFinish },
    },
  },
  'unsynced-writes': { check: { ...entry.check, disk: 'explicit' } },
});
