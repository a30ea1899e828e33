import { readFileSync } from 'node:fs';
import { relative } from 'node:path';
import { LISTING_FILE, readListing } from './listing.ts';
import { type Mutant, mutantsOf } from './mutants.ts';
import type { Runner, Size } from './runner.ts';
import { protocolFiles } from './sources.ts';

/** A mutant may take this multiple of the states and steps of the original, plus `BOUND_SLACK`. */
const BOUND_FACTOR = 4;
const BOUND_SLACK: Size = { states: 50_000, steps: 20_000 };
/** A mutant that is listed as harmless may take this many times more states, because an optimization saves states. */
const LISTED_FACTOR = 4;
const NO_BOUND: Size = { states: Number.POSITIVE_INFINITY, steps: Number.POSITIVE_INFINITY };

export interface Score {
  caught: number;
  harmless: number;
  /** Survivors that are not listed as harmless. */
  survived: number;
  unbounded: number;
  /** Stale listings, and entries that fail without any mutation. */
  errors: number;
}

export interface EntryOptions {
  /** Runs only the mutants whose key contains one of these texts. Empty runs all. */
  readonly only: readonly string[];
  /** Also prints the mutants that were caught. */
  readonly verbose: boolean;
  readonly print: (line: string) => void;
}

export function emptyScore(): Score {
  return { caught: 0, harmless: 0, survived: 0, unbounded: 0, errors: 0 };
}

/** Runs the mutants of the entry in `folder`, and compares the survivors with its listing. */
export async function mutateEntry(folder: string, runner: Runner, options: EntryOptions): Promise<Score> {
  const { only, verbose, print } = options;
  const score = emptyScore();
  const fail = (message: string): void => {
    score.errors += 1;
    print(`  ERROR     ${message}`);
  };
  const { skip, harmless } = readListing(folder);
  const all = protocolFiles(folder).flatMap((file) => mutantsOf(file, readFileSync(file, 'utf8')));
  const isIn = ({ file, scope }: Mutant, name: string): boolean =>
    relative(folder, file) === name || `${scope}.`.startsWith(`${name}.`);
  const mutants = all.filter((mutant) => !Object.keys(skip).some((name) => isIn(mutant, name)));
  const stale = [
    ...Object.keys(skip).filter((name) => !all.some((mutant) => isIn(mutant, name))),
    ...Object.keys(harmless).filter((key) => !mutants.some((mutant) => mutant.key === key)),
  ];
  for (const key of stale) fail(`${LISTING_FILE} lists "${key}", which matches no mutant: remove it`);

  const original = await runner.run({ folder, mutant: null, bound: NO_BOUND });
  if (original.verdict.type !== 'survived') {
    fail(`the entry must pass without mutations (${original.verdict.by})`);
    return score;
  }
  const { states, steps } = original.size;
  const bound = { states: BOUND_FACTOR * states + BOUND_SLACK.states, steps: BOUND_FACTOR * steps + BOUND_SLACK.steps };

  for (const mutant of mutants) {
    if (only.length > 0 && !only.some((text) => mutant.key.includes(text))) continue;
    const isListed = Object.hasOwn(harmless, mutant.key);
    const statesMax = isListed ? LISTED_FACTOR * bound.states : bound.states;
    const { verdict } = await runner.run({ folder, mutant, bound: { ...bound, states: statesMax } });
    const outcome = verdict.type === 'survived' && isListed ? 'harmless' : verdict.type;
    score[outcome] += 1;
    if (outcome !== 'caught' || verbose) {
      const label = outcome === 'survived' ? 'SURVIVED' : outcome;
      const detail = verdict.type === 'survived' ? '' : `  (${verdict.by})`;
      print(`  ${label.padEnd(9)} ${relative(folder, mutant.file)}:${mutant.line}  ${mutant.key}${detail}`);
    }
    if (verdict.type === 'caught' && isListed) {
      fail(`${LISTING_FILE} lists "${mutant.key}" as harmless, but it is caught (${verdict.by}): remove it`);
    }
  }
  return score;
}
