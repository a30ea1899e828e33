import { checksOf, type Variants } from '../entry.ts';
import * as entry from './index.ts';

export const variants: Variants = checksOf(entry, {
  'two-turns': { nodes: entry.members(['a', 'b'], 2), check: entry.check },
});
