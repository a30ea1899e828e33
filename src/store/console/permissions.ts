/** Works out which keys a viewer may read and write. The store enforces that: this only guides the pages. */
import { MAX_KEY } from '../../kernel/storage/storage.ts';
import type { Permission } from '../api/auth_pb.ts';
import { toByteString } from '../api/byte-string.ts';
import { spanInside } from '../api/namespace-prefix.ts';
import type { Span } from '../api/span.ts';
import { mergePermissions } from '../machine/auth/permissions.ts';
import type { Viewer } from './context.ts';

type PermittedKeys = Required<Pick<Viewer, 'readable' | 'writable'>>;

/** @param permissions  null if there is no known restriction */
export function permittedKeys(permissions: readonly Permission[] | null): PermittedKeys {
  if (permissions === null) return { readable: null, writable: null };
  const { read, write } = mergePermissions(permissions);
  return { readable: unlessAll(read), writable: unlessAll(write) };
}

/** Returns those of the permitted keys that are in a namespace, without its prefix. The empty prefix changes nothing. */
export function permittedInside(
  { readable, writable = null }: Pick<Viewer, 'readable' | 'writable'>,
  namespace: Uint8Array,
): PermittedKeys {
  const prefix = toByteString(namespace);
  const partInside = (span: Span): Span | [] => spanInside(prefix, span) ?? [];
  return {
    readable: readable && unlessAll(readable.flatMap(partInside)),
    writable: writable && unlessAll(writable.flatMap(partInside)),
  };
}

function unlessAll(spans: readonly Span[]): readonly Span[] | null {
  return spans.some(({ from, to }) => from <= '\0' && to === MAX_KEY) ? null : spans;
}
