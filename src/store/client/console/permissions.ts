/** Works out which keys a viewer may read and write. The store enforces that: this only guides the pages. */
import { MAX_KEY } from '../../../kernel/storage/storage.ts';
import type { Permission } from '../../api/auth_pb.ts';
import type { Span } from '../../api/span.ts';
import { mergePermissions } from '../../machine/auth/permissions.ts';
import type { Viewer } from './context.ts';

/** @param permissions  null if there is no known restriction */
export function permittedKeys(permissions: readonly Permission[] | null): Pick<Viewer, 'readable' | 'writable'> {
  if (permissions === null) return { readable: null, writable: null };
  const { read, write } = mergePermissions(permissions);
  const unlessAll = (spans: readonly Span[]): readonly Span[] | null =>
    spans.some(({ from, to }) => from <= '\0' && to === MAX_KEY) ? null : spans;
  return { readable: unlessAll(read), writable: unlessAll(write) };
}
