import type { Variants } from '../entry.ts';
import { cancellation } from './rules/cancellation.ts';
import { disasters } from './rules/disasters.ts';
import { finishing } from './rules/finishing.ts';
import { leases } from './rules/leases.ts';
import { locks } from './rules/locks.ts';
import { merges } from './rules/merges.ts';
import { numbers } from './rules/numbers.ts';
import { reads } from './rules/reads.ts';
import { splits } from './rules/splits.ts';
import { type Mutants, system } from './system.ts';

export const MUTANTS: Mutants = {
  ...numbers,
  ...locks,
  ...finishing,
  ...reads,
  ...splits,
  ...merges,
  ...disasters,
  ...cancellation,
  ...leases,
};

/** `sharded-store/without/epochs` is the protocol with that mistake. */
export const variants: Variants = new Map(
  Object.entries(MUTANTS).map(([name, { rule, mistake, scenario, ...classes }]) => [
    name,
    { ...system(scenario, classes), mistake: `rule ${rule}: ${mistake}` },
  ]),
);
