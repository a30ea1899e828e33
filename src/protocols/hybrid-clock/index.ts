import { address } from '../../kernel/address.ts';
import type { AnyProcess } from '../../kernel/process.ts';
import { requireCount } from '../bounds.ts';
import type { About, Checked, Larger, Nodes } from '../entry.ts';
import { Clock } from './hybrid-clock.ts';

export { spec } from './spec.ts';

export const about: About = {
  what: 'hybrid logical clocks: timestamps respect causality and stay close to physical time',
  paper: 'Kulkarni, Demirbas, Madappa, Avva and Leone, "Logical Physical Clocks"',
  year: 2014,
  cost: 'two numbers per message',
  simplified: [
    "Timestamps are pairs of numbers, not packed into 64 bits. The paper's bound on the counter is not checked.",
    "The paper's self-stabilization, which resets corrupted clocks and ignores timestamps far in the future, is left out.",
    'The clock is durable as of the last send event, and a crash forgets later receipts.',
  ],
};

export type Make = (...given: ConstructorParameters<typeof Clock>) => AnyProcess;

/** Creates one node per key of `aheadMs`, whose physical clock has that offset. Each sends `events` messages. */
export function clocks(aheadMs: Readonly<Record<string, number>>, events: number, make: Make): Nodes {
  requireCount('clocks', Object.keys(aheadMs).length, 2);
  requireCount('events', events, 0);
  const all = Object.keys(aheadMs).map((name) => address(name));
  return Object.fromEntries(
    Object.entries(aheadMs).map(([name, ms]) => [
      name,
      () =>
        make(
          all.filter((other) => other !== name),
          events,
          ms,
        ),
    ]),
  );
}

const make: Make = (...given) => new Clock(...given);

export const nodes: Nodes = clocks({ a: 15, b: 0 }, 2, make);

export const check: Checked = { quiescent: true, clocks: 'byTimers', budgets: { crashes: 1 } };

export const larger: Larger = { nodes: clocks({ a: 100, b: 0, c: 50, d: 7 }, 15, make) };
