import type { Drawing } from '../../kernel/picture.ts';
import type { World } from '../../kernel/spec.ts';
import type { Request } from '../key-value.ts';
import { downRow, errors, logColumns, type TableCell, table, upOrDown } from '../picture-table.ts';
import { Leader, Server, type Snapshot } from './log-compaction.ts';
import { committedOnMajority, endOf } from './spec.ts';

const ENTRIES_SHOWN = 4;
const VALUE_LENGTH_MAX = 6;

/** Draws each server's snapshot and the entries after it, as in Figure 12 of the paper. */
export function picture(world: World, down?: World): Drawing {
  const servers = upOrDown<Server>(Server, world, down);
  const ends = (up: boolean): number[] => servers.flatMap(([, server, isUp]) => (isUp === up ? [endOf(server)] : []));
  const indexes = logColumns(ends(true), ends(false), ENTRIES_SHOWN);
  const rows = servers.map(([name, server, isUp]) => {
    const { snapshot, log, applied } = server;
    const entries = indexes.map((index): TableCell | null => {
      const entry = log[index - snapshot.index - 1];
      if (entry === undefined) return null;
      return { text: describeEntry(entry), color: 'blue', fill: index <= applied ? 'solid' : 'light' };
    });
    const cells = [snapshotCell(snapshot), ...entries];
    return isUp ? { name, note: server instanceof Leader ? 'leader' : 'follower', cells } : downRow(name, cells);
  });
  const violation = committedOnMajority(world);
  return table('', ['snapshot', ...indexes.map(String)], rows, [
    ...errors(violation === null ? [] : [`An older snapshot has replaced a newer log: ${violation}.`]),
    {
      text: 'A snapshot shows its last index, the value of x, and the latest write of each client in its reply cache.',
    },
    { text: 'A numbered column is a log index. An entry is solid once that server has executed it.' },
  ]);
}

function snapshotCell({ index, state: { values, sessions } }: Snapshot): TableCell | null {
  if (index === 0) return null;
  const value = values['x'] ?? '';
  const shown = value.length > VALUE_LENGTH_MAX ? `…${value.slice(-VALUE_LENGTH_MAX)}` : value;
  const parts = [`up to ${index}: x="${shown}"`, ...Object.values(sessions).map(describeEntry)];
  return { text: parts.join(', '), color: 'green', fill: 'light' };
}

function describeEntry({ client, sequence }: Pick<Request, 'client' | 'sequence'>): string {
  return `${client} #${sequence}`;
}
