/** Caching by time to live: the origin never contacts its caches, so no write waits, and a read may be stale. */
import type { Address } from '../../kernel/address.ts';
import type { Nodes } from '../entry.ts';
import { Origin } from './cache.ts';
import { SMALL, system } from './index.ts';

export * from './index.ts';

class NonInvalidating extends Origin {
  protected override approvers(): Set<Address> {
    return new Set();
  }
}

export const nodes: Nodes = system(['a'], SMALL, (...given) => new NonInvalidating(...given));
