import type { Address } from '../../kernel/address.ts';
import type { Drawing } from '../../kernel/picture.ts';
import type { World } from '../../kernel/spec.ts';
import { colorOf, downRow, type TableCell, type TableRow, table, upOrDown } from '../picture-table.ts';
import type { View } from './messages.ts';
import { Server } from './primary-backup.ts';
import { ViewService } from './view-service.ts';

const VALUES_LENGTH_MAX = 14;

/** Draws the view that each node knows, and each server's copy of the data. */
export function picture(world: World, down?: World): Drawing {
  const services = upOrDown(ViewService, world, down);
  const serviceRows = services.map(([name, { view }, isUp]): TableRow => {
    const cells = [viewCell(view)];
    return isUp ? { name, note: 'view service', cells } : downRow(name, cells);
  });
  const serverRows = upOrDown(Server, world, down).map(([name, server, isUp]): TableRow => {
    const role = roleOf(name, server.view);
    const values = Object.entries(server.state.values).map(([key, value]) => `${key}=${value}`);
    const text = values.join(' ') || 'empty';
    const cells: (TableCell | null)[] = [
      viewCell(server.view),
      {
        text: text.length > VALUES_LENGTH_MAX ? `${text.slice(0, VALUES_LENGTH_MAX - 1)}…` : text,
        color: values.length === 0 ? 'quiet' : 'blue',
        fill: values.length === 0 ? 'none' : 'solid',
      },
      server.pending.length === 0 ? null : { text: String(server.pending.length), color: 'purple', fill: 'light' },
    ];
    return isUp ? { name, note: role, cells } : downRow(name, cells);
  });
  const current = services.map(([, { view }]) => ({
    text: `In view ${view.number}, ${view.primary} is the primary, and ${view.backup ?? 'no server'} is the backup.`,
    color: 'ink' as const,
  }));
  return table(
    '',
    ['view', 'data', 'held'],
    [...serviceRows, ...serverRows],
    [...current, { text: 'Each server has the role that its own view gives it. Held replies wait for the backup.' }],
  );
}

function viewCell({ number }: View): TableCell {
  return { text: String(number), color: colorOf(number - 1), fill: 'light' };
}

function roleOf(server: Address, { primary, backup }: View): string {
  return server === primary ? 'primary' : server === backup ? 'backup' : 'spare';
}
