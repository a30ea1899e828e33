import { escapeHtml } from '../../../kernel/html/page.ts';
import type { Step } from '../order/story.ts';
import { type Lane, type PlacedBar, px } from './lanes.ts';

/** The evidence for a verdict, to be drawn over the timeline. Operations are referenced by `Bar.id`. */
export interface Proof {
  readonly conclusion: string;
  /**
   * Legal linearization orders, one per partition, as bar ids. If the history is not linearizable, holds the last
   * operations of the longest prefix that is.
   */
  readonly orders: readonly (readonly string[])[];
  /** The operation that must be linearized next but is illegal, or null. */
  readonly stuck: string | null;
  readonly steps: readonly Step<string>[];
}

interface Point {
  readonly x: number;
  readonly y: number;
}

interface Spot extends PlacedBar {
  readonly y: number;
}

const DOTS_APART_PX = 18;
const BADGE_PX = 8;
/**
 * Maximum number of ordering constraints to draw as arrows. With more, the arrows would overlap, so only the
 * constraints on the cycle are drawn, and not those from which they were inferred.
 */
const ARROWS_MAX = 8;

const CYCLE_ARROWS_MAX = 20;

/** Returns the steps that are drawn as arrows. Their order gives the numbers on the arrows and in the list. */
export function stepsDrawn({ steps }: Proof): readonly Step<string>[] {
  return steps.length <= ARROWS_MAX ? steps : steps.filter(({ isOnCircle }) => isOnCircle).slice(0, CYCLE_ARROWS_MAX);
}

/**
 * Draws a proof over the bars: each order as a line through its linearization points, and each ordering constraint as
 * an arrow.
 */
export function drawProof(proof: Proof, lanes: readonly Lane[], rowPx: number, barAt: number): string {
  const spots = spotsOf(lanes, rowPx, barAt);
  const find = (id: string): readonly Spot[] => [spots.get(id)].filter((spot) => spot !== undefined);
  const orders = proof.orders.map((order) =>
    drawOrder(order.flatMap(find), proof.stuck === null ? [] : find(proof.stuck)),
  );
  const arrows = stepsDrawn(proof).flatMap((step, index) => {
    return find(step.from).flatMap((from) => find(step.to).map((to) => drawStep(step, from, to, index + 1)));
  });
  return `${orders.join('')}${arrows.join('')}`;
}

/** Draws only a tick at each linearization point, for the compact view. */
export function drawInstants({ orders }: Proof, lanes: readonly Lane[], rowPx: number, barAt: number): string {
  const spots = spotsOf(lanes, rowPx, barAt);
  const marks = orders.flatMap((order) => {
    const placed = order.flatMap((id) => spots.get(id) ?? []);
    return linearizationPoints(placed, 1).map((x, index) => `M${px(x)} ${(placed[index]?.y ?? 0) - 8}v17`);
  });
  return marks.length === 0 ? '' : `<path class="order" d="${marks.join('')}"/>`;
}

function spotsOf(lanes: readonly Lane[], rowPx: number, barAt: number): ReadonlyMap<string, Spot> {
  const rows = lanes.flatMap((lane) => lane.rows);
  return new Map(
    rows.flatMap((row, index) => row.map((placed) => [placed.bar.id, { ...placed, y: index * rowPx + barAt }])),
  );
}

function drawOrder(order: readonly Spot[], stuck: readonly Spot[]): string {
  const points = linearizationPoints(order, DOTS_APART_PX).map((x, index): Point => ({ x, y: order[index]?.y ?? 0 }));
  const dots = points.map((point, index) => badge(point, 'order', index + 1));
  const line = `<path class="order" d="${pathOf(points)}"/>`;
  const last = points.at(-1);
  const [next] = stuck;
  if (next === undefined) return line + dots.join('');
  const end = { x: next.left + BADGE_PX, y: next.y };
  const way = last === undefined ? '' : `<path class="stuck" d="${pathOf([last, end])}"/>`;
  return `${line}${way}${dots.join('')}${badge(end, 'stuck', '✕')}`;
}

/**
 * Returns an x coordinate within each operation's bar to mark its linearization point. The points follow `order` from
 * left to right, at least `apartPx` apart where the bars allow it.
 */
function linearizationPoints(order: readonly PlacedBar[], apartPx: number): number[] {
  const latest = order.map(({ left, width }) => left + width);
  for (let index = latest.length - 2; index >= 0; index -= 1) {
    latest[index] = Math.min(latest[index] ?? 0, latest[index + 1] ?? 0);
  }
  let previous = Number.NEGATIVE_INFINITY;
  return order.map(({ left }, index) => {
    previous = Math.min(Math.max(left + apartPx / 2, previous + apartPx), latest[index] ?? 0);
    return previous;
  });
}

function drawStep({ why, isOnCircle }: Step<string>, from: Spot, to: Spot, number: number): string {
  const kind = isOnCircle ? 'circle' : 'step';
  const [start, end] = endsOf(from, to);
  const isLevel = from.y === to.y;
  // Opposite arrows between two bars curve away from each other.
  const bend = isLevel ? { x: 0, y: from.left < to.left ? -16 : -50 } : { x: from.y < to.y ? -26 : 26, y: 0 };
  const middle = { x: (start.x + end.x) / 2 + bend.x, y: (start.y + end.y) / 2 + bend.y };
  const badgeAt = { x: (start.x + end.x) / 4 + middle.x / 2, y: (start.y + end.y) / 4 + middle.y / 2 };
  const d = `M${px(start.x)} ${px(start.y)}Q${px(middle.x)} ${px(middle.y)} ${px(end.x)} ${px(end.y)}`;
  return `<path class="${kind}" marker-end="url(#${kind})" d="${d}"/>${badge(badgeAt, kind, number, why)}`;
}

function endsOf(from: Spot, to: Spot): readonly [Point, Point] {
  if (from.y === to.y) {
    const isOn = from.left < to.left;
    const leaves = isOn ? from.left + from.width - 4 : from.left + 4;
    const arrives = isOn ? to.left + 4 : to.left + to.width - 4;
    return [
      { x: leaves, y: from.y - 5 },
      { x: arrives, y: to.y - 6 },
    ];
  }
  const isDown = from.y < to.y;
  const along = ({ left, width }: Spot): number => left + Math.min(width * (isDown ? 0.35 : 0.65), isDown ? 40 : 80);
  return [
    { x: along(from), y: from.y + (isDown ? 5 : -5) },
    { x: along(to), y: to.y + (isDown ? -6 : 6) },
  ];
}

function badge({ x, y }: Point, kind: string, text: string | number, title = ''): string {
  const tooltip = title === '' ? '' : `<title>${escapeHtml(title)}</title>`;
  return `<g class="badge ${kind}">${tooltip}<circle cx="${px(x)}" cy="${px(y)}" r="${BADGE_PX}"/><text x="${px(x)}" y="${px(y + 3.5)}">${text}</text></g>`;
}

function pathOf(points: readonly Point[]): string {
  return points.map(({ x, y }, index) => `${index === 0 ? 'M' : 'L'}${px(x)} ${px(y)}`).join('');
}
