import { checksOf, type Variants } from '../entry.ts';
import { customers } from './customers.ts';
import * as entry from './index.ts';

export const variants: Variants = checksOf(entry, {
  'three-customers': { nodes: customers(['a', 'b', 'c'], 1), check: {} },
});
