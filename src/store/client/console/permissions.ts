/** Works out which keys a viewer may read and write. The store enforces that: this only guides the pages. */
import { MAX_KEY } from '../../../kernel/storage/storage.ts';
import type { Permission } from '../../api/auth_pb.ts';
import { toByteString } from '../../api/byte-string.ts';
import { justAfter, type Span } from '../../api/span.ts';
import { mergePermissions } from '../../machine/auth/permissions.ts';
import type { Viewer } from './context.ts';
import { prefixSpan } from './key-scan.ts';

type PermittedKeys = Required<Pick<Viewer, 'readable' | 'writable'>>;

/** @param permissions  null if there is no known restriction */
export function permittedKeys(permissions: readonly Permission[] | null): PermittedKeys {
  if (permissions === null) return { readable: null, writable: null };
  const { read, write } = mergePermissions(permissions);
  return { readable: unlessAll(read), writable: unlessAll(write) };
}

/** Returns the viewer's keys that are in a namespace, without its prefix. */
export function permittedInside({ readable, writable = null }: Viewer, namespace: Uint8Array): PermittedKeys {
  const prefix = toByteString(namespace);
  const [first, end] = [justAfter(prefix), prefixSpan(prefix).to];
  const partInside = ({ single, from, to }: Span): Span[] => {
    if (to <= first || from >= end) return [];
    const start = from < first ? first : from;
    return [{ single, from: start.slice(prefix.length), to: to < end ? to.slice(prefix.length) : MAX_KEY }];
  };
  return {
    readable: readable && unlessAll(readable.flatMap(partInside)),
    writable: writable && unlessAll(writable.flatMap(partInside)),
  };
}

function unlessAll(spans: readonly Span[]): readonly Span[] | null {
  return spans.some(({ from, to }) => from <= '\0' && to === MAX_KEY) ? null : spans;
}
