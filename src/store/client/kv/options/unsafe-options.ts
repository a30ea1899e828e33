/**
 * Refuses an unknown option if ignoring it would delete or overwrite more than the caller asked for. Other unknown options
 * only cause a warning, because working programs pass them. The patterns match names as `plainName` returns them.
 */
import { isBytes } from '../../../../kernel/realms.ts';
import { describe } from '../../../../kernel/text/describe-value.ts';
import { InvalidArgumentError } from '../errors.ts';
import { intendedOption, plainName, unknownNames, warnOfUnknownOptions } from './unknown-options.ts';

type KnownNames = Readonly<Record<string, true>>;

/** Conditions, for which `false` is a condition too, as in `prevExist: false`. */
const EXISTENCE = /^(prev)?exists?$/;
/** Conditions, and requests to keep a part of what is stored, unless their value is `false`. */
const RESTRICTIONS: readonly RegExp[] = [
  /^(if|only|unless|when|where|condition|compare|expect|must|notexist|nooverwrite)/,
  /^(nx|xx|gt|lt|cas|etag|checks?|match|absent|(create|insert|update)only|dryrun)$/,
  /^(prev|previous|old)(value|index)$|^(prev|mod|create)?(rev|revision|version|versionstamp)$/,
  /^(ignorevalue|ignorelease|keepttl|merge|append)$/,
];
/** Restrictions if their value is `false`. */
const PERMISSIONS = /^(overwrite|replace|upsert|create)$/;
const KEY_BOUNDS =
  /^(from|to|upto|gte?|lte?)(key)?$|^(start|stop|lower|upper|end(?!point)|range|before|after|until|since|older|newer)/;
/** Bounds and filters, which restrict only the delete of a range. */
const BOUNDS: readonly RegExp[] = [
  KEY_BOUNDS,
  /^(min|max|count|take|first|last|skip|offset|cursor|pattern|prefix|suffix)(keys?)?$/,
  /^(limit|filter|except|exclude|keep(?!alive))/,
  /^(min|max)(age|mod|create|rev|count)/,
];

const UNIT_SECONDS = { ms: 0.001, minutes: 60, hours: 3_600, days: 86_400 };

const CONDITION_ADVICE =
  'for a conditional write, use store.put(key, value, { ifAbsent: true }) or { if: kv }, or store.txn().if(…)';
const FILTER_ADVICE =
  "remove it, and test the value before you write, in store.transact() if it may change meanwhile. Only a collection's deleteMany() and updateMany() apply a filter";
export const BOUNDS_ADVICE = 'name the bounds "from" and "to" in the first argument, or read the keys and delete each';

/**
 * Like `warnOfUnknownOptions`, for a call that writes.
 * @param isRange  whether the call deletes a range of keys
 * @throws InvalidArgumentError  if an unknown option would restrict the write
 */
export function checkWriteOptions(call: string, options: unknown, known: KnownNames, isRange = false): void {
  refuseFilter(call, options);
  if (isRange && (isBytes(options) || ['string', 'number', 'function'].includes(typeof options)))
    throw unsupported(call, describe(options), BOUNDS_ADVICE);
  if (typeof options === 'object' && options !== null) refuseRestrictions(call, options, known, isRange);
  else if (typeof options === 'string' && isRestriction(plainName(options), true))
    throw unsupported(call, describe(options), CONDITION_ADVICE);
  warnOfUnknownOptions(call, options, known);
}

/**
 * For every call that writes, unless it applies a filter. An inherited `filter` is no option: `map` passes its array.
 * @throws InvalidArgumentError  if the options have their own `filter` function
 */
export function refuseFilter(call: string, options: unknown): void {
  if (typeof options !== 'object' || options === null || !Object.hasOwn(options, 'filter')) return;
  if (typeof Reflect.get(options, 'filter') === 'function') throw unsupported(call, '"filter"', FILTER_ADVICE);
}

export function refuseRestrictions(call: string, options: object, known: KnownNames, isRange: boolean): void {
  // A `KeyValue` may be passed for its `lease`. Its version and revisions are no conditions.
  if ('keyText' in options) return;
  for (const name of givenUnknownNames(options, known)) {
    const value: unknown = Reflect.get(options, name);
    if (name === 'prefix' && value === true) continue; // as in etcdctl, which restricts nothing
    const [plain, intended] = [plainName(name), intendedOption(name, known)];
    if (isRange && BOUNDS.some((bound) => bound.test(plain))) throw unsupported(call, `"${name}"`, BOUNDS_ADVICE);
    if (intended !== null && isRestriction(plainName(intended), value))
      throw unsupported(call, `"${name}"`, `did you mean "${intended}"?`);
    if (isRestriction(plain, value))
      throw unsupported(
        call,
        `"${name}"`,
        plain === 'dryrun' ? 'there is no dry run; read the keys to see what would change' : CONDITION_ADVICE,
      );
  }
}

/** An undefined option asks for nothing, but an undefined bound is usually a bug. */
export function givenUnknownNames(options: object, known: KnownNames): string[] {
  const isGiven = (name: string): boolean =>
    Reflect.get(options, name) !== undefined || KEY_BOUNDS.test(plainName(name));
  return unknownNames(options, known).filter(isGiven);
}

/** Refuses a misnamed retention period that may be longer than the one that applies, `keptSeconds`. */
export function refuseLongerRetention(call: string, options: object, known: KnownNames, keptSeconds: number): void {
  for (const name of givenUnknownNames(options, known)) {
    const plain = plainName(name);
    if (!/^(keep(?!alive)|retention|retain|maxage|days|hours|ttl)/.test(plain)) continue;
    const value: unknown = Reflect.get(options, name);
    const [, unitSeconds = 1] = Object.entries(UNIT_SECONDS).find(([unit]) => plain.endsWith(unit)) ?? [];
    const seconds = value === true ? Number.POSITIVE_INFINITY : Number(value) * unitSeconds;
    if (value === false || (seconds > 0 && seconds <= keptSeconds)) continue;
    throw unsupported(call, `"${name}"`, `data is deleted after ${keptSeconds} seconds unless you pass "keepSeconds"`);
  }
}

function isRestriction(name: string, value: unknown): boolean {
  if (EXISTENCE.test(name)) return true;
  if (value === false) return PERMISSIONS.test(name);
  return !(Array.isArray(value) && value.length === 0) && RESTRICTIONS.some((pattern) => pattern.test(name));
}

export function unsupported(call: string, what: string, advice: string): InvalidArgumentError {
  return new InvalidArgumentError(
    `${call}() does not take ${what}, and ignoring it could change more than you asked for: ${advice}`,
  );
}
