import type { Variants } from '../entry.ts';
import { system } from './system.ts';
import { MUTANTS } from './without.ts';

/** `sharded-store/unbounded/drain` is `sharded-store/with/drain` with no run left out, which can take minutes. */
export const variants: Variants = new Map(
  Object.entries(MUTANTS).map(([name, { scenario }]) => [
    name,
    system({ ...scenario, fetchesMax: Infinity, numbersMax: Infinity }),
  ]),
);
