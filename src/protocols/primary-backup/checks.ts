import { address } from '../../kernel/address.ts';
import type { World } from '../../kernel/spec.ts';
import { checksOf, type Variants } from '../entry.ts';
import { REPEATED_WRITES } from '../key-value-clients.ts';
import { crashStop } from '../recovery.ts';
import * as entry from './index.ts';
import { Server } from './primary-backup.ts';
import { ViewService } from './view-service.ts';

const NAMES = ['a', 'b', 'c'];
const append = (value: string) => ({ type: 'append', key: 'x', value }) as const;

/** Progress needs a failure detector that stops suspecting live servers. */
class SuspectsOnlyA extends ViewService {
  override onTimer(timer: Parameters<ViewService['onTimer']>[0]): void {
    if (timer.server === address('a')) super.onTimer(timer);
  }
}

/** Servers count each retry as executed, so the search needs a bound. */
const hasManyRetries = (world: World): boolean => world.all(Server).some(([, { executed }]) => executed > 3);

export const variants: Variants = checksOf(entry, {
  termination: {
    nodes: {
      ...crashStop(entry.keyValueService(NAMES, { operations: { ann: [append('1'), append('2')] } }), ['a']),
      views: () =>
        new SuspectsOnlyA(
          NAMES.map((name) => address(name)),
          { number: 1, primary: address('a'), backup: address('b') },
        ),
    },
    check: { timely: true, budgets: { crashes: 1 }, crashing: ['a'], prune: hasManyRetries },
  },
  'two-clients': {
    nodes: entry.keyValueService(['a', 'b'], { operations: { ann: [append('1')], bob: [append('2')] } }),
    check: { budgets: { timers: 1 }, eventually: undefined },
  },
  'late-duplicate': {
    nodes: entry.keyValueService(['a', 'b'], REPEATED_WRITES),
    check: { budgets: { timers: 0, duplicates: 1 }, eventually: undefined },
  },
  'unsynced-writes': { check: { ...entry.check, disk: 'explicit', budgets: { crashes: 1, timers: 1 } } },
});
