import type { Change } from '../../kernel/data/diff.ts';
import { print } from '../../kernel/data/print.ts';

/** Matches a set membership path such as `votes.has("a1")`, ignoring look-alikes inside quoted strings. */
const PRESENCE = /^((?:[^"]|"(?:[^"\\]|\\.)*")+?)\.has\((.*)\)$/;

/** Describes one state change, for example `holder was null, is now "ann"` or `votes gains "a1"`. */
export function describeChange({ path, before, after }: Change): string {
  const [, set = '', item = ''] = PRESENCE.exec(path) ?? [];
  if (set !== '' && typeof after === 'boolean') return `${set} ${after ? 'gains' : 'loses'} ${item}`;
  if (before === undefined) return `${path} is now ${print(after)}`;
  if (after === undefined) return `${path} is gone (was ${print(before)})`;
  return `${path} was ${print(before)}, is now ${print(after)}`;
}
