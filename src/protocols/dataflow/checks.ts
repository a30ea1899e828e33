import { checksOf, type Variants } from '../entry.ts';
import { Worker } from './dataflow.ts';
import * as entry from './index.ts';

export const variants: Variants = checksOf(entry, {
  'driver-crashes': {
    nodes: entry.cluster(['a', 'b'], ['to be', 'to go'], 'often', (...given) => new Worker(...given)),
    check: { ...entry.check, crashing: ['driver'] },
  },
});
