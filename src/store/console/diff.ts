/** Shows the differences between two values, line by line. The work and the output are bounded for any values. */
import { type Content, type Html, html } from '../../kernel/html/template.ts';
import { toByteString } from '../api/byte-string.ts';
import { formatJson, inline } from './text.ts';

/** A larger value is compared as a single line. */
const SPLIT_BYTES_MAX = 64 << 10;
/** Limits the table of the longest common subsequence. Beyond it, all lines between the first and last change differ. */
const CELLS_MAX = 250_000;
const LINES_SHOWN = 40;
const LINE_BYTES_SHOWN = 240;
/** Bytes of a long line that are shown before its first difference. */
const LEAD_BYTES = 40;

/** Adjacent lines that were replaced, as byte strings. */
interface Hunk {
  /** The unchanged line before them. */
  readonly context: string | undefined;
  readonly removed: string[];
  readonly added: string[];
}

export function renderDiff(before: Uint8Array, after: Uint8Array): Html {
  if (Buffer.compare(before, after) === 0) return html`<div class="quiet">The value did not change.</div>`;
  const isLarge = Math.max(before.length, after.length) > SPLIT_BYTES_MAX;
  const toLines = (value: Uint8Array): string[] =>
    isLarge ? [toByteString(value)] : toByteString(formatJson(value)).split('\n');
  const hunks = findHunks(toLines(before), toLines(after));
  if (hunks.length === 0) return html`<div class="quiet">Only white space changed.</div>`;
  const lines: Content[] = [];
  let hidden = 0;
  for (const { context, removed, added } of hunks) {
    const room = Math.max(0, Math.ceil((LINES_SHOWN - lines.length) / 2));
    hidden += Math.max(0, removed.length - room) + Math.max(0, added.length - room);
    if (room > 0 && context !== undefined) lines.push(html`<div class="quiet">${excerpt(context)}</div>`);
    lines.push(...removed.slice(0, room).map((line, at) => html`<del>${excerpt(line, added[at])}</del>`));
    lines.push(...added.slice(0, room).map((line, at) => html`<ins>${excerpt(line, removed[at])}</ins>`));
  }
  return html`<div class="diff">${lines}</div>${hidden > 0 && html`<div class="quiet">Changed lines not shown: ${hidden}.</div>`}
${isLarge && html`<div class="quiet">The value is large, so only its first difference is shown.</div>`}`;
}

/** Starts a long line shortly before it differs from `other`. */
function excerpt(line: string, other = ''): Content {
  const isLong = Math.max(line.length, other.length) > LINE_BYTES_SHOWN;
  let start = isLong ? Math.max(0, commonStart(line, other) - LEAD_BYTES) : 0;
  for (let steps = 0; steps < 3 && start > 0 && (line.charCodeAt(start) & 0xc0) === 0x80; steps += 1) start -= 1;
  const shown = Buffer.from(line.slice(start, start + LINE_BYTES_SHOWN + 1), 'latin1');
  return [start > 0 && '…', inline(shown, LINE_BYTES_SHOWN)];
}

function commonStart(a: ArrayLike<string>, b: ArrayLike<string>): number {
  let length = 0;
  while (length < a.length && a[length] === b[length]) length += 1;
  return length;
}

function findHunks(before: readonly string[], after: readonly string[]): Hunk[] {
  const start = commonStart(before, after);
  const end = commonStart(before.slice(start).reverse(), after.slice(start).reverse());
  const [old, current] = [before.slice(start, before.length - end), after.slice(start, after.length - end)];
  let context = before[start - 1];
  const width = current.length + 1;
  if ((old.length + 1) * width > CELLS_MAX) return [{ context, removed: old, added: current }];
  const lengths = new Uint16Array((old.length + 1) * width);
  const common = (i: number, j: number): number => lengths[i * width + j] ?? 0;
  for (let i = old.length - 1; i >= 0; i -= 1)
    for (let j = current.length - 1; j >= 0; j -= 1)
      lengths[i * width + j] =
        old[i] === current[j] ? common(i + 1, j + 1) + 1 : Math.max(common(i + 1, j), common(i, j + 1));
  const hunks: Hunk[] = [];
  let hunk: Hunk | null = null;
  for (let [i, j] = [0, 0]; i < old.length || j < current.length;) {
    const [removed, added] = [old[i], current[j]];
    if (removed === added) {
      [context, hunk, i, j] = [removed, null, i + 1, j + 1];
      continue;
    }
    if (hunk === null) {
      hunk = { context, removed: [], added: [] };
      hunks.push(hunk);
    }
    if (removed !== undefined && (added === undefined || common(i + 1, j) >= common(i, j + 1))) {
      hunk.removed.push(removed);
      i += 1;
    } else {
      hunk.added.push(added ?? '');
      j += 1;
    }
  }
  return hunks;
}
