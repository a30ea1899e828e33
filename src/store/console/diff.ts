/** Shows the differences between two values, line by line. The work and the output are bounded for any values. */
import { diffArrays } from 'diff';
import { type Content, type Html, html } from '../../kernel/html/template.ts';
import { toByteString } from '../api/byte-string.ts';
import { formatJson, inline } from './text.ts';

/** Maximum size of a value that is split into lines. A larger value is compared as a single line. */
const SPLIT_BYTES_MAX = 64 << 10;
/**
 * Maximum cost (lines times edits) of Myers's diff algorithm. Beyond it, all lines between the first and last change
 * are shown as changed.
 */
const STEPS_MAX = 500_000;
const LINES_SHOWN = 40;
const LINE_BYTES_SHOWN = 240;
/** Bytes of a long line that are shown before its first difference. */
const LEAD_BYTES = 40;

/** Adjacent lines that were replaced, as byte strings. */
interface Hunk {
  /** The unchanged line before the hunk. */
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

/** Returns an excerpt of a long line that starts shortly before its first difference from `other`. */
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
  const changes = diffArrays(old, current, { maxEditLength: STEPS_MAX / (old.length + current.length) });
  if (changes === undefined) return [{ context, removed: old, added: current }];
  const hunks: Hunk[] = [];
  for (const [index, { removed, added, value }] of changes.entries()) {
    // In the diff, added lines follow the removed lines that they replace, so pair them into one hunk.
    const next = changes[index + 1];
    if (removed) hunks.push({ context, removed: value, added: next?.added ? next.value : [] });
    else if (!added) context = value.at(-1);
    else if (!changes[index - 1]?.removed) hunks.push({ context, removed: [], added: value });
  }
  return hunks;
}
