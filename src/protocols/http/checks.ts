import { checksOf, type Variants } from '../entry.ts';
import * as entry from './index.ts';

export const variants: Variants = checksOf(entry, {
  'missing-page': { nodes: entry.web({ ann: '/nowhere' }), check: { timely: true, network: 'fifo' } },
  'long-page': { nodes: entry.web({ ann: '/news' }), check: { timely: true, network: 'fifo' } },
});
