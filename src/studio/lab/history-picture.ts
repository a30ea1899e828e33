import { print } from '../../kernel/data/print.ts';
import type { LocatedFailure } from '../../lab/course/explanation.ts';
import type { Body } from '../../lab/course/lab.ts';
import { type TracedEvent, tracedOperations } from '../../lab/course/traced-history.ts';
import { type Bar, type BarMark, drawBars, layOutLanes, TimeAxis } from '../../lab/histories/picture/lanes.ts';
import { drawProof } from '../../lab/histories/picture/proof.ts';

/** A long history shows only its last operations, and the marked ones. */
const OPERATIONS_MAX = 60;
/** As many as the failure's message lists. */
const ORDERED_MAX = 5;

export interface HistoryPicture {
  /** Markup for the stylesheet of `lab/histories/picture`. */
  readonly html: string;
  /** Times are step numbers, and a bar's id is that of its element. */
  readonly bars: readonly Bar[];
  /** Number of operations that are not drawn. */
  readonly omitted: number;
}

/** Draws the clients' operations, and marks those that a failure's message names. */
export function drawHistory(events: readonly TracedEvent[], failure: LocatedFailure | null): HistoryPicture {
  const order = failure?.order.slice(-ORDERED_MAX) ?? [];
  const markOf = (id: number): BarMark | null => {
    if (id === failure?.offending) return 'offending';
    if (order.includes(id)) return 'last';
    if (failure?.concurrent.includes(id)) return 'concurrent';
    return failure?.unrelated.includes(id) ? 'aside' : null;
  };
  const all = tracedOperations(events).map(({ client, invokeAt, completeAt, input, output }): Bar => {
    const reply = output === undefined ? 'no reply' : valuesOf(output) || 'ok';
    const label = `${input.type} ${valuesOf(input)} → ${reply}`;
    const kind = input.type === 'get' ? 'read' : 'write';
    return { id: idOf(invokeAt), client, invokeAt, completeAt, label, kind, mark: markOf(invokeAt) };
  });
  const bars = all.filter(({ mark }, index) => index >= all.length - OPERATIONS_MAX || (mark ?? 'aside') !== 'aside');
  const axis = new TimeAxis(bars);
  const lanes = layOutLanes(bars, axis);
  const stuck = failure?.property === 'linearizability' && failure.offending !== null ? idOf(failure.offending) : null;
  const proof = { conclusion: '', orders: [order.map(idOf)], stuck, steps: [] };
  const html = drawBars(lanes, axis, {
    isExpanded: true,
    over: (rowPx, barAt) => drawProof(proof, lanes, rowPx, barAt),
  });
  return { html, bars, omitted: all.length - bars.length };
}

function idOf(requestStep: number): string {
  return `request-${requestStep}`;
}

function valuesOf({ type: _, ...fields }: Body): string {
  return Object.values(fields)
    .map((value) => print(value))
    .join(' ');
}
