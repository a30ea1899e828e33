import { escapeHtml } from '../../kernel/html/page.ts';
import { isDownAt, StepKind, type Timeline } from '../views/timeline.ts';
import { rankMessageTypes } from './chart.ts';
import { widthOf } from './shapes.ts';

/** The input of `drawMap`, which draws the nodes and the messages in flight between them at one step of a run. */
export interface MapView {
  readonly timeline: Timeline;
  /** The current step, counted from 1 like `Run.at`. */
  readonly at: number;
  /** The role to show below each node's name. */
  readonly roles?: ReadonlyMap<string, string>;
}

const WIDTH = 380;
const NODE_HEIGHT = 34;
const CHIP_HEIGHT = 18;
const DOT = 11;
const NAME_SIZE = 13;
const CHIP_SIZE = 11;
/** Arcs bend to the right by this fraction of their length, which separates the two directions of a link. */
const BEND = 0.14;

interface Point {
  readonly x: number;
  readonly y: number;
}

/** A rectangle centred on `x` and `y`. */
interface Box extends Point {
  readonly width: number;
  readonly height: number;
}

interface Arc {
  readonly start: Point;
  readonly middle: Point;
  readonly end: Point;
}

/** Messages that are shown together as one chip (a small label on the arc between two nodes), oldest first. */
interface Group {
  readonly messages: readonly number[];
  readonly from: number;
  readonly to: number;
  readonly type: number;
}

interface Chip extends Box {
  readonly group: Group;
  readonly text: string;
}

/** Message colours match those in the space-time diagram. */
const STYLE = `<style>
.run-map text { fill: var(--ink); font: ${CHIP_SIZE}px system-ui, sans-serif; text-anchor: middle; }
.run-map path { fill: none; stroke: var(--line); stroke-width: 1.5; }
.run-map .way { marker-end: url(#run-map-head); }
.run-map .cut { stroke-dasharray: 2 5; }
.run-map .bar { stroke: var(--ink); stroke-width: 2; }
.run-map .arrived { marker-end: url(#run-map-head-arrived); stroke: var(--blue); stroke-width: 3; }
.run-map rect { fill: var(--paper); stroke: var(--quiet); stroke-width: 1.5; }
.run-map .node text { font-size: ${NAME_SIZE}px; font-weight: 600; }
.run-map .node .role { fill: var(--quiet); font-size: 10px; font-weight: 400; }
.run-map .last rect { fill: var(--new); stroke: var(--blue); stroke-width: 2.5; }
.run-map .down rect { stroke-dasharray: 3 4; }
.run-map .down text { fill: var(--quiet); }
.run-map .message { cursor: pointer; outline: none; }
.run-map .blue rect { stroke: var(--blue); }
.run-map .green rect { stroke: var(--green); }
.run-map .purple rect { stroke: var(--purple); }
.run-map .message:is(:hover, :focus-visible) rect { fill: var(--new); stroke-width: 3; }
</style>`;
const COLOURS = ['blue', 'green', 'purple'];

/**
 * Renders the node map as SVG: the nodes in a ring, and the in-flight messages between them. Each message is a button
 * whose `data-message` is its index in `timeline.messages`. Each node has its name in `data-node`. Colours come from
 * the page's CSS variables.
 */
export function drawMap({ timeline, at, roles }: MapView): string {
  const words = timeline.nodes.map((name, lane) =>
    isDownAt(timeline, at, lane) ? 'down' : (roles?.get(name) ?? null),
  );
  const nodes = timeline.nodes.map((name, lane) => boxOf(name, words[lane] ?? null, lane, timeline.nodes.length));
  const arcs = new Map<string, Arc>();
  const arcBetween = (from: number, to: number): Arc => {
    const name = `${from} ${to}`;
    const arc = arcs.get(name) ?? computeArc(nodes[from] ?? NOWHERE, nodes[to] ?? NOWHERE);
    arcs.set(name, arc);
    return arc;
  };
  const chips = placed(timeline, at, nodes, arcBetween);
  const links = [...arcs.values()].map((arc) => `<path class="way" d="${pathOf(arc)}"/>`);
  const row = at - 1;
  const arrived = timeline.kind[row] === StepKind.message ? timeline.messages.endedIn.indexOf(row) : -1;
  const [from, to] = [timeline.messages.from[arrived] ?? 0, timeline.messages.to[arrived] ?? 0];
  const last = arrived < 0 ? [] : [`<path class="arrived" d="${pathOf(arcBetween(from, to))}"/>`];
  const ranks = rankMessageTypes(timeline);
  const discs = nodes.map((box, lane) => {
    return nodeElement(timeline.nodes[lane] ?? '', box, timeline.lane[row] === lane, words[lane] ?? null);
  });
  const buttons = chips.map((chip) => chipElement(timeline, chip, COLOURS[ranks[chip.group.type] ?? -1] ?? ''));
  const parts = [STYLE, HEADS, ...cutsAt(timeline, at, nodes), ...links, ...last, ...discs, ...buttons];
  const label = 'Nodes and in-flight messages';
  const size = `viewBox="0 0 ${WIDTH} ${heightOf(nodes.length)}"`;
  return `<svg xmlns="http://www.w3.org/2000/svg" class="run-map" ${size} role="group" aria-label="${label}">
${parts.join('\n')}
</svg>
`;
}

const HEADS = ['', '-arrived']
  .map((name) => {
    const shape = `<path d="M0 0L8 4L0 8z" style="fill: var(--${name === '' ? 'quiet' : 'blue'}); stroke: none"/>`;
    const size = `viewBox="0 0 8 8" refX="6" refY="4" markerWidth="9" markerHeight="9" markerUnits="userSpaceOnUse"`;
    return `<marker id="run-map-head${name}" ${size} orient="auto">${shape}</marker>`;
  })
  .join('');

const NOWHERE: Box = { x: 0, y: 0, width: 0, height: 0 };

function heightOf(count: number): number {
  return count <= 2 ? 130 : count <= 4 ? 240 : 300;
}

/** Positions a node. Two nodes are side by side, and more form a ring that starts at the top. */
function boxOf(name: string, role: string | null, lane: number, count: number): Box {
  const angle = (2 * Math.PI * lane) / count - (count === 2 ? Math.PI : Math.PI / 2);
  const width = Math.max(widthOf(name, NAME_SIZE) + 20, widthOf(role ?? '', 10) + 18, 40);
  const x = WIDTH / 2 + (WIDTH / 2 - Math.max(width / 2, 24) - 6) * Math.cos(angle);
  return {
    x,
    y: heightOf(count) / 2 + (heightOf(count) / 2 - NODE_HEIGHT / 2 - 3) * Math.sin(angle),
    width,
    height: NODE_HEIGHT,
  };
}

/** Returns the arc from the centre of one node to just outside another, leaving space for the arrowhead. */
function computeArc(from: Box, to: Box): Arc {
  const bend = { x: (from.x + to.x) / 2 - BEND * (to.y - from.y), y: (from.y + to.y) / 2 + BEND * (to.x - from.x) };
  let end = 1;
  while (end > 0.5 && touches({ ...pointOn({ start: from, middle: bend, end: to }, end), width: 8, height: 8 }, to))
    end -= 0.01;
  const middle = { x: from.x + (bend.x - from.x) * end, y: from.y + (bend.y - from.y) * end };
  return { start: from, middle, end: pointOn({ start: from, middle: bend, end: to }, end) };
}

/** Returns the point at parameter `t` on the quadratic Bézier curve. */
function pointOn({ start, middle, end }: Arc, t: number): Point {
  const at = (a: number, b: number, c: number): number => (1 - t) ** 2 * a + 2 * t * (1 - t) * b + t ** 2 * c;
  return { x: at(start.x, middle.x, end.x), y: at(start.y, middle.y, end.y) };
}

function touches(one: Box, other: Box): boolean {
  const isBeside = Math.abs(one.x - other.x) >= (one.width + other.width) / 2;
  return !isBeside && Math.abs(one.y - other.y) < (one.height + other.height) / 2;
}

/** Returns the messages in flight after step `at`, oldest first, each in its own group. */
function messagesAt({ messages }: Timeline, at: number): readonly Group[] {
  const found: Group[] = [];
  for (let message = 0; message < messages.count; message += 1) {
    const ended = messages.endedIn[message] ?? -1;
    const sent = messages.sentIn[message] ?? -1;
    if (sent < 0 || sent >= at || (ended >= 0 && ended < at)) continue;
    const [from, to, type] = [messages.from[message] ?? 0, messages.to[message] ?? 0, messages.type[message] ?? 0];
    found.push({ messages: [message], from, to, type });
  }
  return found;
}

/** Merges the groups for which `nameOf` returns the same key. */
function together(groups: readonly Group[], nameOf: (group: Group) => string): readonly Group[] {
  return [...Map.groupBy(groups, nameOf).values()].flatMap((alike) => {
    const [first] = alike;
    return first === undefined ? [] : [{ ...first, messages: alike.flatMap(({ messages }) => messages) }];
  });
}

/** Maximum number of messages shown individually. */
const SINGLE_MAX = 16;

type ArcLookup = (from: number, to: number) => Arc;

/**
 * Lays out the chips (small labels) for in-flight messages without overlap. Tries one chip per message first. If those
 * do not fit, tries one chip per message type on each link, and then one per link.
 */
function placed(timeline: Timeline, at: number, nodes: readonly Box[], arcBetween: ArcLookup): readonly Chip[] {
  const single = messagesAt(timeline, at);
  const byType = together(single, ({ from, to, type }) => `${from} ${to} ${type}`);
  const byArc = together(single, ({ from, to }) => `${from} ${to}`);
  const count = (group: Group, sign: string, more: number): string =>
    `${timeline.types[group.type]}${more > 0 ? ` ${sign}${more}` : ''}`;
  const heads = single.map(({ from, to }) => ({ ...arcBetween(from, to).end, width: 10, height: 10 }));
  const taken = [...nodes, ...heads];
  return (
    (single.length > SINGLE_MAX ? null : chipsOf(single, (group) => count(group, '', 0), taken, arcBetween)) ??
    chipsOf(
      byType,
      (group) => count(group, '×', group.messages.length === 1 ? 0 : group.messages.length),
      taken,
      arcBetween,
    ) ??
    chipsOf(byArc, (group) => count(group, '+', group.messages.length - 1), taken, arcBetween) ??
    chipsOf(byArc, (group) => count(group, '+', group.messages.length - 1), taken, arcBetween, true) ??
    []
  );
}

/**
 * Candidate positions of a message's label: a fraction along the arc from sender to receiver, and a vertical offset in
 * pixels.
 */
const PLACES = [0, 9, -9].flatMap((beside) =>
  [0.5, 0.42, 0.58, 0.34, 0.66, 0.26, 0.74, 0.82].map((along) => [along, beside] as const),
);

/**
 * Places one chip (a small label) for each group of messages. If a chip does not fit, it is drawn as a dot when
 * `mayBeDots` is set. Otherwise the whole layout fails and the function returns null.
 */
function chipsOf(
  groups: readonly Group[],
  nameOf: (group: Group) => string,
  taken: readonly Box[],
  arcBetween: ArcLookup,
  mayBeDots = false,
): readonly Chip[] | null {
  const chips: Chip[] = [];
  for (const group of groups) {
    const text = nameOf(group);
    const arc = arcBetween(group.from, group.to);
    const place = placeOn(arc, widthOf(text, CHIP_SIZE) + 14, CHIP_HEIGHT, [...taken, ...chips]);
    if (place !== null) chips.push({ ...place, group, text });
    else if (!mayBeDots) return null;
    else {
      // If even a dot has no free position, put it at the middle of the arc and accept the overlap.
      const dot = placeOn(arc, DOT, DOT, [...taken, ...chips]) ?? { ...pointOn(arc, 0.5), width: DOT, height: DOT };
      chips.push({ ...dot, group, text: '' });
    }
  }
  return chips;
}

function placeOn(arc: Arc, width: number, height: number, taken: readonly Box[]): Box | null {
  for (const [along, beside] of PLACES) {
    const { x, y } = pointOn(arc, along);
    const place = { x, y: y + beside, width, height };
    const isInside = x > width / 2 && x < WIDTH - width / 2;
    if (isInside && !taken.some((box) => touches(place, { ...box, height: box.height + 2 }))) return place;
  }
  return null;
}

function pathOf({ start, middle, end }: Arc): string {
  return `M${rounded(start)}Q${rounded(middle)} ${rounded(end)}`;
}

function rounded({ x, y }: Point): string {
  return `${round(x)} ${round(y)}`;
}

function round(value: number): number {
  return Math.round(value * 10) / 10;
}

/** Draws a dotted line with a crossbar between each pair of partitioned nodes. */
function cutsAt({ cuts }: Timeline, at: number, nodes: readonly Box[]): readonly string[] {
  const now = cuts.filter(({ beginsIn, endsIn }) => beginsIn < at && (endsIn < 0 || endsIn >= at));
  const pairs = new Set(now.map(({ from, to }) => `${Math.min(from, to)} ${Math.max(from, to)}`));
  return [...pairs].map((pair) => {
    const [from = NOWHERE, to = NOWHERE] = pair.split(' ').map((lane) => nodes[Number(lane)]);
    const length = Math.hypot(to.x - from.x, to.y - from.y) || 1;
    const [dx, dy] = [(9 * (to.x - from.x)) / length, (9 * (to.y - from.y)) / length];
    const [x, y] = [(from.x + to.x) / 2, (from.y + to.y) / 2];
    const bar = (side: number): string => {
      const [mx, my] = [x + (side * dx) / 4, y + (side * dy) / 4];
      return `M${rounded({ x: mx - dy, y: my + dx })}L${rounded({ x: mx + dy, y: my - dx })}`;
    };
    return `<path class="cut" d="M${rounded(from)}L${rounded(to)}"/><path class="bar" d="${bar(-1)}${bar(1)}"/>`;
  });
}

function nodeElement(name: string, box: Box, isLast: boolean, role: string | null): string {
  const state = `node${role === 'down' ? ' down' : ''}${isLast ? ' last' : ''}`;
  const texts = role === null ? textIn(box, name, 4.5) : `${textIn(box, name, 0)}${textIn(box, role, 11, 'role')}`;
  return `<g class="${state}" data-node="${escapeHtml(name)}">${pill(box)}${texts}</g>`;
}

function pill({ x, y, width, height }: Box): string {
  const size = `width="${round(width)}" height="${height}" rx="${height / 2}"`;
  return `<rect x="${round(x - width / 2)}" y="${round(y - height / 2)}" ${size}/>`;
}

function textIn({ x, y }: Box, text: string, below: number, kind?: string): string {
  return `<text${kind === undefined ? '' : ` class="${kind}"`} x="${round(x)}" y="${round(y + below)}">${escapeHtml(text)}</text>`;
}

function chipElement({ nodes, types }: Timeline, { group, text, ...box }: Chip, colour: string): string {
  const { from, to, type, messages } = group;
  const title = escapeHtml(`${types[type]} from ${nodes[from]} to ${nodes[to]}`);
  const button = `data-message="${messages[0]}" role="button" tabindex="0" aria-label="${title}"`;
  return `<g class="message ${colour}" ${button}><title>${title}</title>${pill(box)}${text === '' ? '' : textIn(box, text, 4)}</g>`;
}
