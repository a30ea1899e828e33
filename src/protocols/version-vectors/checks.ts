import { checksOf, type Variants } from '../entry.ts';
import * as entry from './index.ts';
import { Replica } from './version-vectors.ts';

export const variants: Variants = checksOf(entry, {
  /** A replica that restarts must not give a second write the dot of the first. */
  'shared-replica-crashes': {
    nodes: entry.store(['a', 'b'], { ann: 'a', bob: 'a' }, (others) => new Replica(others)),
    check: { ...entry.check, crashing: ['a'] },
  },
  'unsynced-writes': { check: { ...entry.check, disk: 'explicit' } },
});
