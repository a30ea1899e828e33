/** Lays out the pictures that have one row per node. */
import type { Address } from '../kernel/address.ts';
import type { Drawing, DrawingColor, DrawingShape, DrawingStyle } from '../kernel/picture.ts';
import type { AnyProcess } from '../kernel/process.ts';
import type { ProcessClass, World } from '../kernel/spec.ts';

export type Captions = NonNullable<Drawing['captions']>;

export interface TableCell extends DrawingStyle {
  readonly text: string;
}

export interface TableRow {
  readonly name: string;
  /** Shown beside the name, such as the node's role. */
  readonly note: string;
  /** One element per column. Null leaves the place empty. */
  readonly cells: readonly (TableCell | null)[];
}

const ROW_HEIGHT = 26;
const HEADER_HEIGHT = 18;
const GAP = 3;
/** A generous average for text of the default size. */
const CHARACTER_WIDTH = 7;
const COLORS = ['blue', 'green', 'purple'] as const;

/** Returns a colour for a term, a ballot or a value. Consecutive numbers get different colours. */
export function colorOf(number: number): DrawingColor {
  return COLORS[number % COLORS.length] ?? 'quiet';
}

/** Returns the processes of a class, whether they are running or down, ordered by address. */
export function upOrDown<P extends AnyProcess>(
  kind: ProcessClass<P>,
  world: World,
  down: World | undefined,
): (readonly [at: Address, process: P, isUp: boolean])[] {
  return [
    ...world.all(kind).map(([at, process]) => [at, process, true] as const),
    ...(down?.all(kind) ?? []).map(([at, process]) => [at, process, false] as const),
  ].sort(([a], [b]) => (a < b ? -1 : 1));
}

/** Returns the row of a crashed node. `cells` is what its disk holds, which is drawn with dashed outlines. */
export function downRow(name: string, cells: TableRow['cells'] = []): TableRow {
  return {
    name,
    note: cells.some((cell) => cell !== null) ? 'down, on disk:' : 'down',
    cells: cells.map((cell) => cell && { ...cell, fill: 'none', dashed: true }),
  };
}

/** Returns the last `count` of the numbers from 1 to `last`. */
export function lastNumbers(last: number, count: number): number[] {
  return Array.from({ length: Math.min(last, count) }, (_, index) => Math.max(last - count, 0) + index + 1);
}

/**
 * Returns at most about `count` positions of a replicated log to draw: the latest, and the last two of each crashed
 * node, which the others may have left far behind. `upEnds` and `downEnds` are the last positions of the nodes' logs.
 */
export function logColumns(upEnds: readonly number[], downEnds: readonly number[], count: number): number[] {
  const positions = new Set(downEnds.flatMap((end) => lastNumbers(end, 2)));
  const latest = lastNumbers(Math.max(1, ...upEnds, ...downEnds), count).reverse();
  for (const [rank, position] of latest.entries()) if (rank < 2 || positions.size < count) positions.add(position);
  return [...positions].sort((a, b) => a - b);
}

export function errors(texts: readonly string[]): Captions {
  return texts.map((text) => ({ text, color: 'red' }));
}

/** @param title  what the columns are, shown to their left */
export function table(
  title: string,
  columns: readonly string[],
  rows: readonly TableRow[],
  captions: Captions = [],
): Drawing {
  const widthOf = (texts: readonly string[]): number =>
    CHARACTER_WIDTH * Math.max(0, ...texts.map(({ length }) => length));
  const notesLeft = widthOf(rows.map(({ name }) => name)) + 12;
  let left = Math.max(notesLeft + widthOf(rows.map(({ note }) => note)), widthOf([title])) + 6;
  const middle = (row: number): number => HEADER_HEIGHT + (row + 0.5) * ROW_HEIGHT;
  const shapes: DrawingShape[] = rows.flatMap(({ name, note }, row): DrawingShape[] => [
    { type: 'text', x: 0, y: middle(row), text: name, bold: true },
    { type: 'text', x: notesLeft, y: middle(row), text: note, color: 'quiet' },
  ]);
  const header = { type: 'text', y: HEADER_HEIGHT / 2, color: 'quiet', size: 11 } as const;
  shapes.push({ ...header, x: left - 6, text: title, align: 'end' });
  for (const [column, heading] of columns.entries()) {
    const width = Math.max(24, widthOf([heading, ...rows.map(({ cells }) => cells[column]?.text ?? '')]) + 10);
    const x = left + width / 2;
    shapes.push({ ...header, x, text: heading, align: 'middle' });
    for (const [row, { cells }] of rows.entries()) {
      const cell = cells[column];
      if (cell === null || cell === undefined) continue;
      const { text, ...style } = cell;
      const height = ROW_HEIGHT - GAP - 1;
      shapes.push(
        { type: 'rect', x: left, y: middle(row) - height / 2, width, height, ...style },
        { type: 'text', x, y: middle(row), text, align: 'middle', color: style.fill === 'solid' ? 'paper' : 'ink' },
      );
    }
    left += width + GAP;
  }
  return { width: left, height: HEADER_HEIGHT + rows.length * ROW_HEIGHT, shapes, captions };
}

export function stack(top: Drawing, bottom: Drawing): Drawing {
  const by = top.height + 10;
  const moved = bottom.shapes.map((shape) =>
    shape.type === 'line' ? { ...shape, y1: shape.y1 + by, y2: shape.y2 + by } : { ...shape, y: shape.y + by },
  );
  return {
    width: Math.max(top.width, bottom.width),
    height: by + bottom.height,
    shapes: [...top.shapes, ...moved],
    captions: [...(top.captions ?? []), ...(bottom.captions ?? [])],
  };
}
