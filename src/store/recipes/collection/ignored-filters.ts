/**
 * `list({ owner: 'ada' })` looks like a filter, but would return everybody's entries. Working programs pass other unknown
 * options, so one is refused only when an entry shows that it names a field, and would have excluded that entry.
 */
import { isDeepStrictEqual } from 'node:util';
import { InvalidArgumentError } from '../../client/kv/errors.ts';
import { unknownNames } from '../../client/kv/options/unknown-options.ts';

export const FILTER_ADVICE =
  'to select by a field, use index(name).list({ where }), or pass a function as "filter" to any query but watch(). To select by key, pass { prefix } or { from, to }';

/** Takes an entry's parsed value before the caller gets it, and throws if an unknown option contradicts it. */
export type ValueCheck = (value: unknown) => void;

export function ignoredFilterCheck(call: string, options: unknown, known: Readonly<Record<string, true>>): ValueCheck {
  const given: Readonly<Record<string, unknown>> = Object(options);
  const filters = unknownNames(given, known)
    .map((name) => ({ name, wanted: given[name] }))
    .filter(({ wanted }) => wanted !== undefined);
  return (value) => {
    if (typeof value !== 'object' || value === null) return;
    for (const { name, wanted } of filters) {
      const field: unknown = Reflect.get(value, name);
      // A method, such as an array's `sort`, is no field.
      if (field === undefined || typeof field === 'function' || isDeepStrictEqual(field, wanted)) continue;
      throw new InvalidArgumentError(
        `${call}() has no option "${name}", and would return entries with another "${name}": ${FILTER_ADVICE}`,
      );
    }
  };
}
