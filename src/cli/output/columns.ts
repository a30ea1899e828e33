import { printable } from '../../kernel/text/printable.ts';
import type { Terminal } from '../terminal.ts';

const GAP = '  ';
const COLUMNS_DEFAULT = 80;
const WRAPPED_WIDTH_MIN = 30;

export function columns(rows: readonly (readonly (string | number)[])[]): string {
  const cells = rows.map((row) => row.map((cell) => printable(String(cell))));
  const widths: number[] = [];
  for (const row of cells) {
    row.forEach((cell, column) => {
      widths[column] = Math.max(widths[column] ?? 0, cell.length);
    });
  }
  const lines = cells.map((row) => row.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join(GAP));
  return `${lines.map((line) => line.trimEnd()).join('\n')}\n`;
}

/** Returns the width that output must fit: that of the terminal, and unlimited for a pipe or a file. */
export function widthOf({ isTty, columns = COLUMNS_DEFAULT }: Pick<Terminal, 'isTty' | 'columns'>): number {
  return isTty ? columns : Number.POSITIVE_INFINITY;
}

/** Like `columns`, but wraps the last column to fit `width`. If that leaves it too narrow, it goes below the others. */
export function wrappedColumns(rows: readonly (readonly (string | number)[])[], width: number): string {
  const starts = columns(rows.map((row) => row.slice(0, -1))).split('\n');
  const indent = Math.max(...starts.map((start) => start.length)) + GAP.length;
  const lines = rows.flatMap((row, index) => {
    const start = starts[index] ?? '';
    const text = printable(String(row.at(-1)));
    if (width - indent < WRAPPED_WIDTH_MIN) return [start, ...wrap(text, width - GAP.length).map((line) => GAP + line)];
    return wrap(text, width - indent).map((line, number) => (number === 0 ? start : '').padEnd(indent) + line);
  });
  return `${lines.map((line) => line.trimEnd()).join('\n')}\n`;
}

/** Breaks text at spaces into lines of at most `width` characters. A longer word gets its own line. */
export function wrap(text: string, width: number): string[] {
  const [first = '', ...words] = text.split(' ');
  const lines: string[] = [];
  let line = first;
  for (const word of words) {
    if (line.length + 1 + word.length <= width) {
      line += ` ${word}`;
    } else {
      lines.push(line);
      line = word;
    }
  }
  return [...lines, line];
}

export { pluralize } from '../../kernel/text/pluralize.ts';
