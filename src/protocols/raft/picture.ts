import type { Address } from '../../kernel/address.ts';
import type { Drawing } from '../../kernel/picture.ts';
import type { World } from '../../kernel/spec.ts';
import { colorOf, downRow, errors, logColumns, type TableCell, table } from '../picture-table.ts';
import { Server } from './raft.ts';
import { couldWin } from './spec.ts';

const ENTRIES_SHOWN = 8;

/** Draws the end of each server's log, as in Figures 6 to 8 of the paper. */
export function picture(world: World, down?: World): Drawing {
  return drawLogs(world, ENTRIES_SHOWN, new Map(down?.all(Server)));
}

/** @param down  the servers that have crashed, of which only the logs are read */
export function drawLogs(world: World, entriesShown: number, down: ReadonlyMap<Address, Server>): Drawing {
  const up = world.all(Server);
  const servers = new Map(up);
  const all = [...up, ...down];
  const names = [...new Set(all.flatMap(([at, { others }]) => [at, ...others]))].sort();
  const lastOf = (some: typeof all): number[] => some.map(([, { log }]) => log.length);
  const indexes = logColumns(lastOf(up), lastOf([...down]), entriesShown);
  const problems: string[] = [];
  const rows = names.map((name) => {
    const server = servers.get(name);
    if (server === undefined)
      return downRow(
        name,
        indexes.map((index) => entryCell(down.get(name)?.termAt(index) ?? 0, false)),
      );
    const cells = indexes.map((index): TableCell | null => {
      const term = server.termAt(index);
      const text = term === 0 ? '' : String(term);
      const committer = up.find(([, other]) => other.commitIndex >= index && other.termAt(index) !== term);
      if (committer !== undefined && couldWin(server, up)) {
        problems.push(
          `${name} can still win an election, and would overwrite entry ${index}, which ${committer[0]} has committed.`,
        );
        return { text, color: 'red', fill: 'light', dashed: true };
      }
      return entryCell(term, index <= server.commitIndex);
    });
    return { name, note: `${server.role}, term ${server.currentTerm}`, cells };
  });
  return table('log index', indexes.map(String), rows, [
    ...errors(problems.slice(0, 1)),
    { text: 'Each box is a log entry, and shows its term. It is solid once that server knows it is committed.' },
  ]);
}

function entryCell(term: number, isCommitted: boolean): TableCell | null {
  return term === 0 ? null : { text: String(term), color: colorOf(term - 1), fill: isCommitted ? 'solid' : 'light' };
}
