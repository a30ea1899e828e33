import type { Drawing } from '../../kernel/picture.ts';
import type { World } from '../../kernel/spec.ts';
import { colorOf, downRow, type TableCell, type TableRow, table, upOrDown } from '../picture-table.ts';
import { ChunkServer } from './chunk-server.ts';
import { FileService } from './chunk-store.ts';
import type { Name } from './messages.ts';

const COLUMNS_MAX = 5;

interface Column {
  readonly title: string;
  readonly handle: string;
  /** The current version, if any. */
  readonly current: number | undefined;
  /** The version that is being written, if any. */
  readonly writing: number | undefined;
}

/** Draws the version of each chunk at the master, and the versions that each chunkserver has or is copying. */
export function picture(world: World, down?: World): Drawing {
  const masters = upOrDown(FileService, world, down);
  const all = masters.flatMap(([, master]) => columnsOf(master));
  const columns = all.slice(0, COLUMNS_MAX);
  const masterRows = masters.map(([name, , isUp]): TableRow => {
    const cells = columns.map(masterCell);
    return isUp ? { name, note: 'master', cells } : downRow(name, cells);
  });
  const serverRows = upOrDown(ChunkServer, world, down).map(([name, server, isUp]): TableRow => {
    const cells = server.isDestroyed ? [] : columns.map((column) => serverCell(server, column));
    if (!isUp) return server.pieces.size > 0 ? downRow(name, cells) : { name, note: 'down, nothing on disk', cells };
    const isDead = masters.some(([, { locations }]) => locations.get(name) === null);
    const note = [server.isDestroyed ? 'destroyed' : '', isDead ? 'declared dead' : ''].filter(Boolean).join(', ');
    return { name, note: note || 'chunkserver', cells };
  });
  const captions = [{ text: 'A solid replica has the version that the master has logged as current.' }];
  if (all.length > columns.length) captions.push({ text: `These are ${columns.length} of ${all.length} chunks.` });
  const titles = columns.map(({ title }) => title);
  return table('chunk', titles, [...masterRows, ...serverRows], captions);
}

function columnsOf({ files, writes }: FileService): Column[] {
  return [...new Set([...files.keys(), ...writes.keys()])].sort().flatMap((file) => {
    const [stored, written] = [files.get(file), writes.get(file)?.metadata];
    return [...new Set([...(stored?.handles ?? []), ...(written?.handles ?? [])])].map((handle, index) => ({
      title: `${file} ${index + 1}`,
      handle,
      current: stored?.handles.includes(handle) ? stored.version : undefined,
      writing: written?.handles.includes(handle) ? written.version : undefined,
    }));
  });
}

function masterCell({ current, writing }: Column): TableCell {
  const texts = [current === undefined ? '' : `v${current}`, writing === undefined ? '' : `writing v${writing}`];
  return { text: texts.filter(Boolean).join(', '), color: colorOf(current ?? writing ?? 0), fill: 'light' };
}

function serverCell({ pieces, copies }: ChunkServer, { handle, current = -1 }: Column): TableCell | null {
  const versionsOf = (replicas: Iterable<{ readonly name: Name }>): number[] =>
    [...replicas].flatMap(({ name }) => (name.handle === handle ? [name.version ?? 0] : []));
  const [held, copying] = [versionsOf(pieces.values()), versionsOf(copies.values())];
  const text = [
    ...held.map((version) => (version < current ? `v${version} stale` : `v${version}`)),
    ...copying.map((version) => `copying v${version}`),
  ].join(', ');
  if (text === '') return null;
  if (held.includes(current)) return { text, color: colorOf(current), fill: 'solid' };
  const newest = Math.max(...held, ...copying);
  return { text, color: newest < current ? 'quiet' : colorOf(newest), dashed: copying.length > 0 };
}
