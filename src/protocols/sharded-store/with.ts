import type { Variants } from '../entry.ts';
import { system } from './system.ts';
import { MUTANTS } from './without.ts';

/** `sharded-store/with/epochs` is the right protocol, in the scenario in which that mistake shows. */
export const variants: Variants = new Map(
  Object.entries(MUTANTS).map(([name, { scenario }]) => [name, system(scenario)]),
);
