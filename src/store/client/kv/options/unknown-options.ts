/** Warns about options that a call ignores. JavaScript callers have no compiler to catch a misspelled or foreign option. */

import { describe } from '../../../../kernel/text/describe-value.ts';
import { nearest } from '../../../../kernel/text/nearest.ts';
import { warnOnce } from '../warnings.ts';

/** The names of all options of a type. The compiler rejects a table that lacks one. */
export type OptionNames<Options> = Readonly<Record<keyof Options, true>>;

const EXPIRY = 'to expire a key, pass { ttlMs }, in milliseconds';
const BOUNDS = 'to keep a number within bounds, use tx.add(key, by, { min, max }) in a transaction';

/**
 * Maps option names that other libraries use, in lower case, to our options with the same meaning, for suggestions in
 * warnings.
 */
const SYNONYMS: ReadonlyMap<string, readonly string[]> = new Map([
  ['tz', ['timeZone']],
  ['max', ['limit']],
  ['points', ['limit']],
  ['duration', ['windowMs']],
  ['jobid', ['id']],
  ['deduplication', ['debounceKey']],
  ['limiter', ['rateLimit']],
  ['removeoncomplete', ['keepResultsMs']],
  ['maxbackoffms', ['backoffMaxMs']],
  ['jitter', ['backoffJitter']],
  ['retries', ['attempts']],
  ['maxattempts', ['attempts']],
  ['reverse', ['order']],
  ['sort', ['order']],
  ['cursor', ['after']],
  ['prevkv', ['previous']],
  ['startrevision', ['revision']],
  ['serializable', ['consistency']],
  ['abortsignal', ['signal']],
  ['username', ['user']],
  ['ssl', ['tls']],
  ['start', ['from']],
  ['end', ['to']],
  ['lt', ['to']],
  ['if', ['compares']],
  ['then', ['success']],
  ['else', ['failure']],
  ['ttl', ['ttlSeconds', 'keepSeconds']],
  ['ttlms', ['ttlSeconds', 'keepSeconds']],
  ['timeout', ['timeoutMs', 'signal']],
  ['timeoutms', ['signal']],
]);

/** What other stores call `ttlMs`, in lower case. */
const EXPIRY_NAMES: readonly string[] = ['ex', 'px', 'ttl', 'ttlseconds', 'expirein', 'expiration'];

/** Option objects already warned about, so that options passed on to an inner call cause no second warning. */
const reported = new WeakSet<object>();

/**
 * Emits one process warning for each option that `call` does not know, once per process.
 * @param call  the name of the function, as users write it
 */
export function warnOfUnknownOptions(call: string, options: unknown, known: Readonly<Record<string, true>>): void {
  if (options === undefined || options === null) return;
  if (typeof options !== 'object' || Array.isArray(options) || options instanceof AbortSignal) {
    const message = `${call}() ignores ${describe(options)}: its options must be an object with ${listNames(known)}`;
    warnOnce('unknownOption', call, message);
    return;
  }
  const unknown = unknownNames(options, known);
  if (unknown.length === 0 || reported.has(options)) return;
  reported.add(options);
  for (const name of unknown) {
    warnOnce('unknownOption', `${call} ${name}`, `${call}() ignores the option "${name}": ${adviceFor(name, known)}`);
  }
}

export function unknownNames(options: object, known: Readonly<Record<string, true>>): string[] {
  return Object.keys(options).filter((name) => !Object.hasOwn(known, name));
}

/** Returns a name in lower case and without separators. */
export function plainName(name: string): string {
  return name.toLowerCase().replaceAll(/[-_]/g, '');
}

/** Returns the known option that a caller most likely meant by `name`, or null. */
export function intendedOption(name: string, known: Readonly<Record<string, true>>): string | null {
  const names = Object.keys(known);
  const plain = plainName(name);
  const lowerCase = names.map((each) => each.toLowerCase());
  // Suggest a similar spelling only for longer names. A short name is within two edits of too many unrelated options.
  const similar = plain.length > 4 ? nearest(plain, lowerCase) : null;
  return (
    names.find((each) => each.toLowerCase() === plain) ??
    SYNONYMS.get(plain)?.find((each) => names.includes(each)) ??
    names.find((each) => plain.length > 2 && each.toLowerCase().startsWith(plain)) ??
    names.find((each) => each.toLowerCase() === similar) ??
    null
  );
}

export function adviceFor(name: string, known: Readonly<Record<string, true>>): string {
  if ('ttlMs' in known && EXPIRY_NAMES.includes(name.toLowerCase())) return EXPIRY;
  if ('ttlMs' in known && (name === 'min' || name === 'max')) return BOUNDS;
  if (name === 'prefix') return "select keys by passing { prefix: '…' } in place of the key";
  const intended = intendedOption(name, known);
  return intended === null ? `it takes ${listNames(known)}` : `did you mean "${intended}"?`;
}

function listNames(known: Readonly<Record<string, true>>): string {
  return Object.keys(known).join(', ') || 'no options';
}
