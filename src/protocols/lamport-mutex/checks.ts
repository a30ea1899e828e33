import { checksOf, type Variants } from '../entry.ts';
import * as entry from './index.ts';

export const variants: Variants = checksOf(entry, {
  'three-turns': { nodes: entry.members(['a', 'b'], 3), check: entry.check },
});
