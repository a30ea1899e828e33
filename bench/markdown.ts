/** Prints a Markdown table, with labels in the first column and figures in the others. */
export function printTable(titles: readonly string[], rows: readonly (readonly string[])[]): void {
  if (rows.length === 0) return;
  const alignments = titles.map((_, column) => (column === 0 ? '---' : '--:'));
  console.log(`${[titles, alignments, ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n')}\n`);
}

/** Formats a measurement with two or three significant digits, or as a whole number. A missing one is a dash. */
export function figure(value: number): string {
  if (!Number.isFinite(value)) return '-';
  if (value >= 10 || value === 0) return Math.round(value).toLocaleString('en');
  return value.toFixed(2);
}
