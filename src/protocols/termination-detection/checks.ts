import { checksOf, type Variants } from '../entry.ts';
import * as entry from './index.ts';

export const variants: Variants = checksOf(entry, {
  /** Only the initiator's own colour shows that b became active again behind the token. */
  'initiator-receives': { nodes: entry.machines({ a: null, b: 'a', c: null, d: 'b' }), check: {} },
  'initiator-sends': { nodes: entry.machines({ a: 'b', b: 'c', c: null, d: 'a' }), check: {} },
});
