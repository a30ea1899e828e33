/**
 * Records the root store and prefix of each namespace, for the few rules that span a store's namespaces or distinguish
 * them.
 */
import { toText } from './bytes.ts';

export interface Scope {
  /** The root store, as returned by `open` or `connect`. */
  readonly root: object;
  /** The prefix in the root, with those of the outer namespaces. Empty for the root itself. */
  readonly prefix: Uint8Array;
  isClosed(): boolean;
}

const scopes = new WeakMap<object, Scope>();
const NO_PREFIX = new Uint8Array(0);

export function setScope(view: object, scope: Scope): void {
  scopes.set(view, scope);
}

export function rootOf(store: object): object {
  return scopes.get(store)?.root ?? store;
}

export function prefixOf(store: object): Uint8Array {
  return scopes.get(store)?.prefix ?? NO_PREFIX;
}

export function isClosedNamespace(store: object): boolean {
  return scopes.get(store)?.isClosed() ?? false;
}

/** Names a store or a namespace in an error. */
export function describePrefix(prefix: Uint8Array): string {
  return prefix.length === 0 ? 'the whole store' : `namespace "${toText(prefix)}"`;
}

/**
 * Names a queue, cron or topic in a warning, such as `queue "mail"`. It adds the namespace, because names can repeat
 * across namespaces.
 */
export function describeRecipe(store: object, kind: 'queue' | 'cron' | 'topic', name: string): string {
  return inNamespace(`${kind} "${name}"`, toText(prefixOf(store)));
}

/** Adds a namespace to the name of something in it. The empty prefix adds nothing. */
export function inNamespace(name: string, prefix: string): string {
  return prefix === '' ? name : `${name} in namespace "${prefix}"`;
}
