/** Checks the argument of every call that selects entries: `page`, `list`, `count`, `watch` and the bulk calls. */
import type { OptionTable } from '../../../kernel/options.ts';
import { checkOptions } from '../../client/kv/options/check-options.ts';
import type { QueryRange, UncheckedQuery } from './query-range.ts';

/** The target of a query: the keys of a collection, or one of its indexes. */
export interface QueryTarget {
  /** The options that select entries. */
  readonly optionTypes: OptionTable;
  rangeOf(query: UncheckedQuery): QueryRange;
}

export interface QueryCall {
  /** The name of the function, as users write it. */
  readonly name: string;
  /** The call's own options, in addition to those that select entries. */
  readonly optionTypes: OptionTable;
}

export interface ParsedQuery<Options> {
  readonly range: QueryRange;
  /** The call's own options, without those that select entries. */
  readonly options: Partial<Options>;
}

export function parseQuery<Options extends object>(
  target: QueryTarget,
  call: QueryCall,
  query: Options,
): ParsedQuery<Options> {
  checkOptions(`${call.name}()`, query, { ...target.optionTypes, ...call.optionTypes });
  const options: Partial<Options> = {};
  for (const name in call.optionTypes) if (name in query) options[name as keyof Options] = query[name as keyof Options];
  return { range: target.rangeOf(query), options };
}
