/**
 * The pages of a namespace are below `namespaces/PREFIX/`, so every relative link, form and redirect stays inside it.
 * PREFIX is one path segment with `:` for each `/`, because proxies decode or refuse `%2F`.
 */
import { CONSOLE_NAMESPACES, splitConsolePath } from '../api/console.ts';
import { prefixProblem } from '../api/namespace-prefix.ts';
import { toText } from '../client/kv/bytes.ts';
import { InvalidArgumentError } from '../client/kv/errors.ts';
import type { PageContext, Viewer } from './context.ts';
import { URL_KEY_BYTES_MAX } from './key-links.ts';
import { permittedInside } from './permissions.ts';
import { escapeBytes, unescapeBytes } from './text.ts';

/** The console's first page, relative to a page of a namespace that the viewer has entered. */
export const OUTSIDE_URL = '../../';

/** Returns the first page of a namespace, relative to the console's first page. */
export function namespaceUrl(prefix: Uint8Array): string {
  return `${CONSOLE_NAMESPACES}/${encodeURIComponent(escapeBytes(prefix)).replaceAll('%2F', ':')}/`;
}

/** Returns the first page of a namespace that is nested in the current one, if any, relative to the current page. */
export function enterUrl({ entered }: PageContext, prefix: Uint8Array): string {
  if (entered === null) return namespaceUrl(checked(prefix));
  return OUTSIDE_URL + namespaceUrl(checked(Buffer.concat([entered, checked(prefix)])));
}

export function canEnter({ entered }: PageContext, prefix: Uint8Array): boolean {
  return prefixProblem(toText(prefix)) === null && (entered?.length ?? 0) + prefix.length <= URL_KEY_BYTES_MAX;
}

/** Returns the page that a path names, and the prefix of the namespace that it enters, if any. */
export function parsePath(path: string): { readonly page: string; readonly entered: Uint8Array | null } {
  const { segment, page } = splitConsolePath(path);
  if (segment === null) return { page, entered: null };
  try {
    return { page, entered: checked(unescapeBytes(decodeURIComponent(segment.replaceAll(':', '/')))) };
  } catch (error) {
    throw error instanceof URIError ? new InvalidArgumentError('the namespace in the address has a bad escape') : error;
  }
}

export function viewerInside(viewer: Viewer, prefix: Uint8Array): Viewer {
  return { ...viewer, store: viewer.store.temporaryNamespace(prefix), ...permittedInside(viewer, prefix) };
}

function checked(prefix: Uint8Array): Uint8Array {
  const problem =
    prefix.length > URL_KEY_BYTES_MAX
      ? `must have at most ${URL_KEY_BYTES_MAX} bytes in the console: got ${prefix.length}`
      : prefixProblem(toText(prefix));
  if (problem !== null) throw new InvalidArgumentError(`the prefix of a namespace ${problem}`);
  return prefix;
}
