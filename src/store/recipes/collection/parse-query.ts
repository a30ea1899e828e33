/** Checks the argument of every call that selects entries: `page`, `list`, `count`, `watch` and the bulk calls. */
import { describe } from '../../../kernel/text/describe-value.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';
import { adviceFor, unknownNames, warnOfUnknownOptions } from '../../client/kv/options/unknown-options.ts';
import { warnOnce } from '../../client/kv/warnings.ts';
import { FILTER_ADVICE, ignoredFilterCheck, type ValueCheck } from './ignored-filters.ts';
import { isFields } from './json-parts.ts';
import type { QueryRange, UncheckedQuery } from './query-range.ts';

type KnownNames = Readonly<Record<string, true>>;

/** What a query is about: the keys of a collection, or one of its indexes. */
export interface QueryTarget {
  /** The options that select entries. */
  readonly optionNames: KnownNames;
  rangeOf(query: UncheckedQuery): QueryRange;
}

export interface QueryCall {
  /** The name of the function, as users write it. */
  readonly name: string;
  /** The options that it takes besides those that select entries. */
  readonly optionNames: KnownNames;
  /**
   * An unknown option may be a filter, without which one user would get the entries of another. So it is refused, except
   * by the calls that have always accepted one. Those refuse only the `FILTERS` that they lack, and what `checkValue` finds.
   */
  readonly unknownOptions: 'refuse' | 'warn';
}

export interface ParsedQuery<Options> {
  readonly range: QueryRange;
  /** The call's own options, without the unknown ones and those that select entries. */
  readonly options: Partial<Options>;
  readonly checkValue: ValueCheck;
}

const FIELD_ADVICE = 'to select by a field, query an index with { where }, or pass a function as "filter"';
const FILTERS = ['where', 'filter'];

export function parseQuery<Options extends object>(
  target: QueryTarget,
  call: QueryCall,
  given: Options,
): ParsedQuery<Options> {
  const known = { ...target.optionNames, ...call.optionNames };
  if (call.unknownOptions === 'refuse') refuseUnknownOptions(call.name, given, known);
  else refuseFilters(call.name, given, known);
  const query: UncheckedQuery = pick(given, known);
  checkOrder(call, query.order);
  const checkValue = ignoredFilterCheck(call.name, given, known);
  const options = {
    ...pick(given, call.optionNames),
    ...('filter' in query && { filter: parseFilter(call, query.filter) }),
  };
  return { range: target.rangeOf(query), options, checkValue };
}

/** Returns a function, or undefined for no filter. */
function parseFilter({ name, unknownOptions }: QueryCall, filter: unknown): unknown {
  if (filter === undefined || typeof filter === 'function') return filter;
  const problem = `"filter" must be a function, such as (value) => value.status === 'open': got ${describe(filter)}`;
  if (unknownOptions === 'refuse' || excludesEntries(filter))
    throw new InvalidArgumentError(`in ${name}(), ${problem}`);
  // Working programs pass `filter: {}` to the calls that only warn of unknown options.
  warnOnce('unknownOption', `${name} filter`, `${name}() ignores the option "filter": ${problem}`);
  return undefined;
}

function checkOrder({ unknownOptions }: QueryCall, order: unknown): void {
  if (order === undefined || order === 'ascend' || order === 'descend') return;
  // A list by key accepts what a range read does, and that includes etcd's name for the default order.
  if (order === 'none' && unknownOptions === 'warn') return;
  throw new InvalidArgumentError(`order must be 'ascend' or 'descend': got ${describe(order)}`);
}

function refuseUnknownOptions(call: string, given: unknown, known: KnownNames): void {
  if (!isFields(given)) throw notAQuery(call, given, known);
  const [unknown] = unknownNames(given, known);
  if (unknown === undefined) return;
  const advice = FILTERS.includes(unknown) ? FILTER_ADVICE : `${adviceFor(unknown, known)} (${FIELD_ADVICE})`;
  throw new InvalidArgumentError(`${call}() has no option "${unknown}": ${advice}`);
}

function refuseFilters(call: string, given: unknown, known: KnownNames): void {
  // A string, an array or a function in place of the options is a prefix, a list of keys or a predicate.
  if (typeof given === 'function' || Array.isArray(given) || (typeof given === 'string' && given !== ''))
    throw notAQuery(call, given, known);
  const filter = FILTERS.find((name) => !(name in known) && excludesEntries(Object(given)[name]));
  if (filter !== undefined) throw new InvalidArgumentError(`${call}() has no option "${filter}": ${FILTER_ADVICE}`);
  warnOfUnknownOptions(call, given, known);
}

function excludesEntries(filter: unknown): boolean {
  return Boolean(filter) && !(isFields(filter) && Object.keys(filter).length === 0);
}

function notAQuery(call: string, given: unknown, known: KnownNames): InvalidArgumentError {
  return new InvalidArgumentError(`${call}() takes { ${Object.keys(known).join(', ')} }: got ${describe(given)}`);
}

function pick<Options extends object>(given: Options, names: KnownNames): Partial<Options> {
  const picked: Partial<Options> = {};
  for (const name of Object.keys(names) as (keyof Options)[]) if (name in Object(given)) picked[name] = given[name];
  return picked;
}
