import { address } from '../../kernel/address.ts';
import type { World } from '../../kernel/spec.ts';
import { checksOf, peers, type Variants } from '../entry.ts';
import * as entry from './index.ts';
import { Server } from './raft.ts';

const append = (value: string) => ({ type: 'append', key: 'x', value }) as const;

/** Progress needs one server to time out well before the others. */
class NeverCampaigns extends Server {
  override onTimer(): void {}
}

/** Each retry of a request adds to the log, so the search needs a bound. */
const hasManyRetries = (world: World): boolean => world.all(Server).some(([, { log }]) => log.length > 4);

export const variants: Variants = checksOf(entry, {
  /** Half of two servers is not a majority. These servers also answer the RPCs of earlier terms. */
  'two-servers': {
    nodes: peers(['a', 'b'], (others) => new Server(others)),
    check: { budgets: { timers: 3, duplicates: 1 }, eventually: undefined },
  },
  termination: {
    nodes: entry.keyValueService(['a', 'b'], { operations: { ann: [append('1'), append('2')] } }, (others) =>
      others.includes(address('a')) ? new NeverCampaigns(others) : new Server(others),
    ),
    check: { timely: true, budgets: { crashes: 1, drops: 1 }, crashing: ['a', 'b'], prune: hasManyRetries },
  },
});
