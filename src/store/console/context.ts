import type { Span } from '../api/span.ts';
import { InvalidArgumentError, RefusedError } from '../client/kv/errors.ts';
import type { BackedStore } from '../facade/backed-store.ts';
import type { Namespace } from '../facade/store.ts';
import { covers } from '../machine/auth/permissions.ts';

/**
 * A store or namespace with the internal calls that only the console needs. All stores and namespaces of this package
 * have them.
 */
export type ConsoleStore = Namespace &
  Pick<BackedStore, 'prefix' | 'root' | 'isStandalone' | 'temporaryNamespace' | 'queryLeases' | 'queryPermissions'>;

/** The console's current user, and that user's permissions. */
export interface Viewer {
  /** The store, accessed with the viewer's permissions, which it enforces. */
  readonly store: ConsoleStore;
  /** The authenticated user, if the console knows one. */
  readonly user: string | null;
  /**
   * The keys that the viewer may read, sorted, or null if there is no known restriction. It only guides the pages to
   * reads that will succeed.
   */
  readonly readable: readonly Span[] | null;
  /** The keys that the viewer may write, like `readable`. It only decides which actions are offered. Default: null. */
  readonly writable?: readonly Span[] | null;
  readonly allowWrites: boolean;
  /** Whether `open()` runs the store without a cluster. Default: false. */
  readonly isStandalone?: boolean;
  /**
   * The whole store with all permissions, which only a member has. It is used only to find out which collections contain
   * a key, so that a viewer who may not read their definitions cannot bypass their indexes. Default: `store.root`.
   */
  readonly trustedStore?: ConsoleStore;
}

/** Whether the console is mounted on a namespace, or the viewer has entered one. */
export function isInNamespace({ store }: Viewer): boolean {
  return store.prefix.length > 0;
}

export function mayRead({ readable }: Viewer, span: Span): boolean {
  return readable === null || covers(readable, span);
}

/** Returns whether to offer an action that reads and writes the keys of `span`, such as `prefixSpan('queue/mail/')`. */
export function mayWrite({ allowWrites, readable, writable = null }: Viewer, span: Span): boolean {
  return allowWrites && [readable, writable].every((spans) => spans === null || covers(spans, span));
}

export interface PageContext extends Viewer {
  readonly query: URLSearchParams;
  /**
   * Prefix of the namespace that the viewer is browsing, relative to the console's own store or namespace. Null at the
   * top level.
   */
  readonly entered: Uint8Array | null;
}

export function requiredParameter(query: URLSearchParams, name: string): string {
  const value = query.get(name) ?? '';
  if (value === '') throw new InvalidArgumentError(`the address must have the parameter "${name}"`);
  return value;
}

/**
 * Parses a numeric query parameter, or returns 0 if it is missing. It may have thousands separators, as numbers on the
 * pages do.
 */
export function numberParameter(query: URLSearchParams, name: string): number {
  const value = query.get(name)?.trim() ?? '';
  if (/^(?:\d{0,15}|\d{1,3}(?:,\d{3}){1,4})$/.test(value)) return Number(value.replaceAll(',', ''));
  throw new InvalidArgumentError(`"${name}" must be a whole number: got "${value.slice(0, 40)}"`);
}

/** Returns null if the parameter is missing. */
export function choiceParameter<Choice extends string>(
  query: URLSearchParams,
  name: string,
  choices: readonly Choice[],
): Choice | null {
  const value = query.get(name);
  if (value === null) return null;
  const choice = choices.find((each) => each === value);
  if (choice !== undefined) return choice;
  throw new InvalidArgumentError(`"${name}" must be one of ${choices.join(', ')}: got "${value.slice(0, 40)}"`);
}

/** Resolves with `code` if the call is refused with that code. */
export async function orRefusal<T, Code extends RefusedError['code']>(code: Code, call: Promise<T>): Promise<T | Code> {
  try {
    return await call;
  } catch (error) {
    if (error instanceof RefusedError && error.code === code) return code;
    throw error;
  }
}
