import type { Drawing } from '../../kernel/picture.ts';
import type { World } from '../../kernel/spec.ts';
import { downRow, errors, lastNumbers, type TableCell, type TableRow, table, upOrDown } from '../picture-table.ts';
import { Client, Server } from './rpc-semantics.ts';

const CALLS_SHOWN = 3;

/** Draws a column for each call: what the client knows, and what has happened at the server. */
export function picture(world: World, down?: World): Drawing {
  const { calls = [], results = [] } = upOrDown(Client, world, down)[0]?.[1] ?? {};
  const [, server, isServerUp = false] = upOrDown(Server, world, down)[0] ?? [];
  const ids = lastNumbers(Math.min(calls.length, Math.max(CALLS_SHOWN, results.length + 1)), CALLS_SHOWN);
  const known = ids.map((id): TableCell | null => {
    const result = results[id - 1];
    if (result === undefined) return id === results.length + 1 ? { text: 'waiting', color: 'quiet' } : null;
    return { text: String(result), color: result === 'unknown' ? 'purple' : 'green', fill: 'light' };
  });
  const repeated = ids.filter((id) => calls[id - 1] === 'at most once' && (server?.counters.get(id) ?? 0) > 1);
  const serverRow = (name: string, values: ReadonlyMap<number, number> | undefined): TableRow => {
    const cells = ids.map((id): TableCell | null =>
      values?.has(id)
        ? { text: String(values.get(id)), color: repeated.includes(id) ? 'red' : 'blue', fill: 'light' }
        : null,
    );
    return isServerUp ? { name, note: 'at server', cells } : downRow(name, cells);
  };
  return table(
    'call',
    ids.map((id) => calls[id - 1] ?? ''),
    [
      world.all(Client).length === 0 ? downRow('result') : { name: 'result', note: 'at client', cells: known },
      serverRow('counter', server?.counters),
      serverRow('reply', server?.replies),
    ],
    [
      ...errors(repeated.map((id) => `The at-most-once call ${id} was executed more than once.`)),
      { text: 'Each call increments a counter of its own. The last row has the replies that the server has stored.' },
    ],
  );
}
