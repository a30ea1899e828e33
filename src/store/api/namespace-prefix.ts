/**
 * Validates namespace prefixes, and maps keys into a namespace. The key that equals the prefix is outside the
 * namespace.
 */
import { afterPrefix, MAX_KEY } from '../../kernel/storage/storage.ts';
import { compareBytes } from './byte-string.ts';
import { justAfter, type Span } from './span.ts';

/** Maximum number of monitored namespaces. Each costs at least one read in every scrape of `/metrics`. */
const MONITORED_NAMESPACES_MAX = 1_000;

/** Validates a namespace prefix. Returns null if it is valid, and otherwise the rest of an error message. */
export function prefixProblem(prefix: string): string | null {
  return prefix.endsWith('/')
    ? null
    : `must end in "/", so that "t1" does not cover the keys of "t10": got "${prefix}"`;
}

/**
 * Validates a list of monitored namespaces. Returns null if it is valid, and otherwise the rest of an error message.
 */
export function monitoredNamespacesProblem(prefixes: unknown): string | null {
  if (!Array.isArray(prefixes) || !prefixes.every((prefix) => typeof prefix === 'string' && prefix.isWellFormed()))
    return 'must be a list of prefixes, such as ["tenants/acme/"]';
  if (prefixes.length > MONITORED_NAMESPACES_MAX)
    return `may list at most ${MONITORED_NAMESPACES_MAX} prefixes: got ${prefixes.length}`;
  const problem = prefixes.map(prefixProblem).find((each) => each !== null);
  return problem === undefined ? null : `has a prefix that ${problem}`;
}

/** Returns those of the store's `keys` that are in a namespace, without its prefix. */
export function keysInside(prefix: Uint8Array, keys: readonly Uint8Array[]): Uint8Array[] {
  const { length } = prefix;
  return keys
    .filter((key) => key.length > length && compareBytes(key.subarray(0, length), prefix) === 0)
    .map((key) => key.subarray(length));
}

/**
 * Returns the part of the store's `span` that is in a namespace, without its prefix, or null if there is none.
 * @param prefix  a byte string
 */
export function spanInside(prefix: string, { single, from, to }: Span): Span | null {
  const end = afterPrefix(prefix);
  if (to <= justAfter(prefix) || from >= end) return null;
  return {
    single,
    from: from < prefix ? '' : from.slice(prefix.length),
    to: to < end ? to.slice(prefix.length) : MAX_KEY,
  };
}
