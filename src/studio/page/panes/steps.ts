import { useComputed, useSignal, useSignalEffect } from '@preact/signals';
import { html } from 'htm/preact';
import type { VNode } from 'preact';
import { useEffect, useMemo, useRef } from 'preact/hooks';
import type { TraceStep } from '../../../kernel/traces/trace.ts';
import { LabRun } from '../../lab/lab-run.ts';
import { Outline } from '../../lab/outline.ts';
import type { Run } from '../../runs/run.ts';
import { briefOf, briefOfFault, filteredRows, foldedRows, type StepRow, writeTitles } from '../../views/step-rows.ts';
import { StepKind } from '../../views/timeline.ts';
import type { Session } from '../debugger/session.ts';
import { type IconName, icon } from '../graphics/signs.ts';
import { nodeName, prose } from '../prose.ts';

/** Rows are taller on touch screens. */
const ROW_HEIGHT = matchMedia('(pointer: coarse)').matches ? 38 : 26;
/** Number of extra rows rendered above and below the visible range. */
const MARGIN = 10;

/** Time slice for precomputing step titles in the background, short enough not to drop frames. */
const SLICE_MS = 6;

const SIGNS: Readonly<Record<StepKind, IconName>> = {
  [StepKind.message]: 'deliver',
  [StepKind.timer]: 'timer',
  [StepKind.start]: 'play',
  [StepKind.recover]: 'disk',
  [StepKind.boot]: 'restart',
  [StepKind.crash]: 'crash',
  [StepKind.flush]: 'disk',
  [StepKind.fate]: 'lose',
  [StepKind.note]: 'cut',
  [StepKind.staysDown]: 'crash',
  [StepKind.lostDisk]: 'disk',
};

function signOf(kind: StepKind, step: TraceStep | undefined): IconName {
  const type = step !== undefined && 'reason' in step ? step.type : null;
  if (type === 'duplicated') return 'twice';
  return type === 'corrupted' ? 'corrupt' : SIGNS[kind];
}

/** The virtualized list of steps, which is also the accessible alternative to the diagram. */
export function Steps({ session }: { readonly session: Session }): VNode {
  const list = useRef<HTMLDivElement>(null);
  const view = useSignal({ top: 0, height: 600 });
  const unfolded = useSignal<ReadonlySet<number>>(new Set());
  const outline = useMemo(() => (session.run instanceof LabRun ? new Outline(session.run) : null), [session]);
  const reveal = (steps: readonly number[]): void => {
    unfolded.value = new Set([...unfolded.peek(), ...steps]);
  };
  // A step that the user has visited keeps its row, so that the list does not shift at the next click.
  useSignalEffect(() => {
    if (outline !== null) reveal([session.at.value]);
  });
  const rows = useComputed(() => {
    session.timeline.value;
    const filter = session.filter.value.trim();
    if (filter !== '') return filteredRows(session.run, filter);
    return outline?.rows(new Set([...unfolded.value, session.at.value])) ?? foldedRows(session.run, unfolded.value);
  });
  const current = useComputed(() => placeOf(rows.value, session.at.value));
  const measure = (): void => {
    const { scrollTop: top = 0, clientHeight: height = 600 } = list.current ?? {};
    view.value = { top, height };
  };
  useEffect(() => {
    let next: number | null = 0;
    const clock = setInterval(() => {
      const end = performance.now() + SLICE_MS;
      if (next !== null) next = writeTitles(session.run, next, () => performance.now() < end);
      if (next === null) clearInterval(clock);
    }, 2 * SLICE_MS);
    return () => clearInterval(clock);
  }, [session.timeline.value]);
  const scrollToCurrent = (): void => {
    session.at.value;
    session.timeline.value;
    session.filter.value;
    // Unfolding also moves the current row, but must not scroll the new rows out of sight.
    const top = current.peek() * ROW_HEIGHT;
    const { current: element } = list;
    if (element === null) return;
    const isInSight = top >= element.scrollTop && top + ROW_HEIGHT <= element.scrollTop + element.clientHeight;
    if (!isInSight) element.scrollTop = top - element.clientHeight / 2;
    measure();
  };
  useSignalEffect(scrollToCurrent);
  useEffect(() => {
    const size = new ResizeObserver(scrollToCurrent);
    if (list.current !== null) size.observe(list.current);
    return () => size.disconnect();
  }, []);
  const first = Math.max(0, Math.floor(view.value.top / ROW_HEIGHT) - MARGIN);
  const last = Math.ceil((view.value.top + view.value.height) / ROW_HEIGHT) + MARGIN;
  // Only one row is a tab stop (a roving tabindex), because the list may have thousands of rows.
  const stop = Math.min(Math.max(current.value, first), last - 1);
  const unfold = (row: StepRow): void => reveal(outline?.unfold(row) ?? [row.at]);
  return html`<section class="steps" aria-label="Steps">
    <div class="filter">
      ${icon('search')}
      <input id="filter" type="search" placeholder="Filter: text, node, timer, lost …" aria-label="Filter the steps"
        onKeyDown=${leaveOnEscape} value=${session.filter.value} onInput=${(event: InputEvent) => {
          session.filter.value = (event.target as HTMLInputElement).value; // the cast is safe: this handler is on an input element
        }} />
      <output>${session.filter.value === '' ? '' : rows.value.length.toLocaleString('en')}</output>
    </div>
    <div class="rows" style=${{ '--digits': String(session.timeline.value.numbers.at(-1) ?? 0).length }} ref=${list} onScroll=${measure}>
      <ol style=${{ height: `${rows.value.length * ROW_HEIGHT}px` }} onKeyDown=${focusBeside}>
        ${rows.value.slice(first, last).map((row, index) => {
          return html`<${Row} key=${row.at} row=${row} place=${first + index} session=${session} outline=${outline}
            isCurrent=${first + index === current.value} isStop=${first + index === stop} unfold=${unfold} />`;
        })}
      </ol>
    </div>
  </section>`;
}

/** Gives the keys back to the run, and keeps the filter. */
function leaveOnEscape(event: KeyboardEvent & { readonly currentTarget: HTMLElement }): void {
  if (event.key !== 'Escape') return;
  event.preventDefault();
  event.currentTarget.blur();
}

/** Moves the focus between rows with the up and down arrow keys. */
function focusBeside(event: KeyboardEvent): void {
  if (event.key !== 'ArrowUp' && event.key !== 'ArrowDown') return;
  const row = event.target instanceof HTMLElement ? event.target.closest('li') : null;
  const beside = event.key === 'ArrowUp' ? row?.previousElementSibling : row?.nextElementSibling;
  beside?.querySelector('button')?.focus();
  event.preventDefault();
  event.stopPropagation();
}

/** Returns the index of the row that contains step `at`, or of the last row before that step. */
function placeOf(rows: readonly StepRow[], at: number): number {
  let [low, high] = [0, rows.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((rows[middle]?.at ?? 0) <= at) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}

interface RowProps {
  readonly row: StepRow;
  readonly place: number;
  readonly session: Session;
  readonly outline: Outline | null;
  readonly isCurrent: boolean;
  readonly isStop: boolean;
  readonly unfold: (row: StepRow) => void;
}

function Row({ row, place, session, outline, isCurrent, isStop, unfold }: RowProps): VNode {
  const { at, count } = row;
  const { run } = session;
  const { branch, timeline } = run;
  const isBroken = session.violations.value.some((each) => each.at >= at && each.at < at + count);
  const kind = timeline.kind[at - 1] as StepKind; // the cast is safe: `timelineOf` stores only `StepKind` values
  const style = { height: `${ROW_HEIGHT}px`, transform: `translateY(${place * ROW_HEIGHT}px)` };
  const go = (): void => (count === 1 ? session.goTo(at) : unfold(row));
  return html`<li style=${style} class=${isBroken ? 'broken' : ''}>
    <button type="button" tabIndex=${isStop ? 0 : -1} aria-current=${isCurrent ? 'step' : null} title=${count === 1 ? run.titleOf(at) : 'Unfold these steps'} onClick=${go}>
      <span class="number">${timeline.numbers[at - 1]}</span>
      ${count === 1 ? icon(isBroken ? 'crash' : signOf(kind, branch.trace.steps[at - 1])) : icon('next')}
      ${count === 1 ? briefly(run, at) : folded(run, row, outline)}
    </button>
  </li>`;
}

function folded({ timeline: { nodes, lane } }: Run, row: StepRow, outline: Outline | null): VNode {
  if (outline !== null) return html`<i class="folded">${outline.describe(row)}</i>`;
  const { at, count } = row;
  const isOfOne = lane[at - 1] === lane[at + count - 2];
  return isOfOne
    ? html`<b>${nodes[lane[at - 1] ?? -1]}</b> <i>${count} local events</i>`
    : html`<b>all</b> <i>start</i>`;
}

function briefly({ branch: { trace }, timeline }: Run, at: number): VNode | null {
  const step = trace.steps[at - 1];
  if (step === undefined) return null;
  const { node, what, from, contents } = briefOfFault(timeline, at) ?? briefOf(step);
  return html`<b>${node}</b> <span>${node === null ? prose(what, timeline.nodes) : what}</span> ${from !== null && html`<i>from ${nodeName(from)}</i>`} <code>${contents}</code>`;
}
