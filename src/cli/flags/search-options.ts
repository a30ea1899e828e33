import type { Limits, Options } from '../../runtimes/check/options.ts';
import type { Budgets } from '../../runtimes/check/process/options.ts';
import type { Result } from '../../runtimes/check/result.ts';
import { hasFaults, type Scope } from '../../runtimes/check/scope.ts';
import { splitList } from '../../runtimes/host/net/endpoint.ts';
import { type Arguments, wholeNumber } from '../arguments.ts';
import { UsageError } from '../command.ts';
import { entryFile } from '../modules/catalogue.ts';
import { type DurationRule, SECOND_MS } from '../values/duration.ts';

const WALKS_DEFAULT = 10_000;
/**
 * Default limit on the states that the model checker explores, chosen to fit in Node's default heap. A higher limit
 * also fits if few states are queued for exploration at a time.
 */
export const STATES_DEFAULT = 5_000_000;
const ANY = { min: 1, max: Number.MAX_SAFE_INTEGER };

/**
 * Parses the model checker's search flags. `score` is the function that the user's module exports to rank states for
 * best-first search, or null.
 */
export function searchOptions<S, A>(given: Arguments, score: ((state: S) => number) | null): Options<S, A> {
  return {
    search: parseSearch(given, score),
    limits: parseLimits(given),
    clock: () => performance.now(),
    violations: given.has('all') ? 'all' : 'first',
  };
}

function parseSearch<S>(
  given: Arguments,
  score: ((state: S) => number) | null,
): NonNullable<Options<S, never>['search']> {
  const search = given.oneOf('search', ['bfs', 'dfs', 'best-first', 'walk']) ?? 'bfs';
  for (const flag of ['walks', 'seed']) {
    if (given.has(flag) && search !== 'walk') throw new UsageError(`--${flag} requires --search walk`);
  }
  switch (search) {
    case 'bfs':
    case 'dfs':
      return search;
    case 'best-first':
      if (score !== null) return { type: 'best', score };
      throw new UsageError(
        '--search best-first requires the module to export a score, such as `export const score = (world) => 1`',
      );
    case 'walk':
      return {
        type: 'walk',
        seed: given.number('seed', { ...ANY, min: 0 }) ?? 1,
        walks: given.number('walks', ANY) ?? WALKS_DEFAULT,
      };
    default:
      return search satisfies never;
  }
}

const TIME_LIMIT: DurationRule = { bareMs: SECOND_MS, minMs: 1, maxMs: Number.MAX_SAFE_INTEGER * SECOND_MS };

function parseLimits(given: Arguments): Limits {
  const [depth, states] = ['depth', 'states'].map((flag) => given.number(flag, ANY));
  const ms = given.duration('seconds', TIME_LIMIT);
  return {
    ...(depth !== undefined && { depth }),
    ...(states !== undefined && { states }),
    ...(ms !== undefined && { ms }),
  };
}

const FAULTS = ['crashes', 'drops', 'duplicates', 'partitions', 'corruptions', 'timers'] as const;

/** Parses `--faults`, such as `crashes=1,drops=2`. */
export function parseFaults(given: Arguments): Budgets {
  const text = given.text('faults');
  if (text === undefined) return {};
  const budgets: { -readonly [Fault in keyof Budgets]: Budgets[Fault] } = {};
  for (const part of splitList(text)) {
    const [name = '', count = ''] = part.split('=');
    const fault = FAULTS.find((known) => known === name);
    if (fault === undefined) throw new UsageError(`--faults accepts ${FAULTS.join(', ')}: got '${name}'`);
    budgets[fault] = wholeNumber(count, `--faults ${fault}`, { ...ANY, min: 0 });
  }
  return budgets;
}

/** Facts about the checked module, used to suggest follow-up `check` commands after an incomplete search. */
export interface Searchable {
  /**
   * Sample code for a `score` export (which ranks states for best-first search), or null if the module already has one.
   */
  readonly scoreToAdd: string | null;
  /**
   * Maximum number of timers that may fire in a run. Null if no timer is ever set, or if the module exports a model.
   */
  readonly timers: number | null;
}

/** Suggests commands that extend a search that was cut short. Returns the empty string for a complete search. */
export function describeFurtherSearches(
  given: Arguments,
  { cuts, violations, depth, states }: Result<unknown, unknown>,
  { scoreToAdd, timers }: Searchable,
): string {
  const isCutBy = (...causes: readonly string[]): boolean => cuts.some(({ by }) => causes.includes(by));
  const found: string[] = [];
  const suggest = (what: string, changes: Readonly<Record<string, string | null>>): void => {
    found.push(`  ${what}:\n    coterie check ${given.commandLine(changes)}\n`);
  };
  const tenfold = (flag: string, before: number): Record<string, string> => {
    return { [flag]: String(10 * (given.number(flag, ANY) ?? before)) };
  };
  const isShort = isCutBy('states', 'time', 'caller');
  if (violations.length > 0) return '';
  if (isCutBy('bound') && !isShort && timers !== null)
    suggest('with one more timer', withBudgets(given, { timers: timers + 1 }));
  if (isCutBy('depth')) suggest('longer runs', { depth: String(2 * depth) });
  if (isCutBy('sampling')) suggest('more runs', tenfold('walks', WALKS_DEFAULT));
  if (isCutBy('time')) {
    const ms = given.duration('seconds', TIME_LIMIT) ?? SECOND_MS;
    suggest('for longer', { seconds: String((10 * ms) / SECOND_MS) });
  }
  // Suggest more states only if the state limit was hit. A search that stopped below it was interrupted or ran out of
  // memory.
  if (isCutBy('states') || (isCutBy('caller') && states >= STATES_DEFAULT))
    suggest('more states', tenfold('states', STATES_DEFAULT));
  if (isShort && given.text('search') !== 'walk') {
    const unbounded = { states: null };
    if (timers === Number.POSITIVE_INFINITY) {
      suggest('all runs in which few timers fire', { ...unbounded, ...withBudgets(given, { timers: 3 }) });
    }
    const canHaveScore = scoreToAdd === null || entryFile(given.at(0)) === null;
    if (canHaveScore && given.text('search') !== 'best-first') {
      const first = scoreToAdd === null ? '' : `, after ${given.at(0)} exports a score such as \`${scoreToAdd}\``;
      suggest(`highest-scoring states first${first}`, { ...unbounded, search: 'best-first' });
    }
    suggest('long random runs', { ...unbounded, search: 'walk' });
  }
  return found.length === 0 ? '' : `\nTo search further:\n${found.join('')}`;
}

/** Suggests a command that adds a fault to a search that tried none and found no violation. Otherwise returns ''. */
export function describeSearchWithFault(
  given: Arguments,
  { violations }: Result<unknown, unknown>,
  scope: Scope,
): string {
  if (violations.length > 0 || hasFaults(scope) || scope.faultsLeftOut !== undefined) return '';
  const fault = scope.bounds.crashing.length > 0 ? { crashes: 1 } : { drops: 1 };
  const command = `coterie check ${given.commandLine(withBudgets(given, fault))}`;
  return `\nTo add a fault (${scope.faultsNotTried.join(', ')}):\n  ${command}\n`;
}

function withBudgets(given: Arguments, budgets: Budgets): { readonly faults: string } {
  const faults = Object.entries({ ...parseFaults(given), ...budgets });
  return { faults: faults.map(([fault, count]) => `${fault}=${count}`).join(',') };
}
