import { checksOf, type Variants } from '../entry.ts';
import * as entry from './index.ts';
import { Coordinator } from './map-reduce.ts';

export const variants: Variants = checksOf(entry, {
  'two-files': {
    nodes: entry.cluster(['ann'], () => new Coordinator(2)),
    inputs: entry.fromFiles([
      { name: 'first', text: 'To be, or not to' },
      { name: 'second', text: 'be' },
    ]),
    check: { timely: true, budgets: { crashes: 1, duplicates: 1 }, crashing: ['ann'] },
  },
});
