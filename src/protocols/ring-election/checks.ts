import { checksOf, type Variants } from '../entry.ts';
import * as entry from './index.ts';

export const variants: Variants = checksOf(entry, {
  descending: { nodes: entry.candidates(['a', 'b', 'c', 'd'], (index) => 3 - index), check: entry.check },
});
