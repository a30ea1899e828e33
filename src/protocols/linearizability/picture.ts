/** Draws the clients' history, with an order that explains it, or with the reply that no order explains. */
import type { Drawing, DrawingShape } from '../../kernel/picture.ts';
import type { World } from '../../kernel/spec.ts';
import type { Operation } from '../../lab/histories/history.ts';
import { checkLinearizability } from '../../lab/histories/linearizability.ts';
import { type KeyValueInput, keyValue } from '../../lab/histories/models.ts';
import type { Reply, Request } from '../key-value.ts';
import { type Captions, errors, upOrDown } from '../picture-table.ts';
import { Clients, Server } from './linearizability.ts';

/** Times are positions in the history. The output is null for the empty value, as in the `keyValue` model. */
type Bar = Operation<KeyValueInput>;

const EVENTS_SHOWN = 8;
const EVENT_WIDTH = 44;
const LEFT = 36;
const RIGHT = LEFT + (EVENTS_SHOWN + 1) * EVENT_WIDTH;
const ROW_HEIGHT = 42;

export function picture(world: World, down?: World): Drawing {
  const [[, clients] = []] = upOrDown(Clients, world, down);
  const history = clients?.history ?? [];
  const names = Object.keys(clients?.workload.operations ?? {});
  const bars = barsOf(history);
  const { instants, unexplained, captions } = judge(bars);
  const first = Math.max(0, history.length - EVENTS_SHOWN);
  const xOf = (time: number): number => Math.max(LEFT, LEFT + (time - first + 0.5) * EVENT_WIDTH);
  const yOf = (client: string): number => (names.indexOf(client) + 0.7) * ROW_HEIGHT;
  const shapes = names.map((text): DrawingShape => ({ type: 'text', x: 0, y: yOf(text), text, bold: true }));
  for (const bar of bars.filter(({ completeAt }) => completeAt === null || completeAt >= first)) {
    const [x, y] = [xOf(bar.invokeAt), yOf(bar.client)];
    const width = (bar.completeAt === null ? RIGHT : xOf(bar.completeAt)) - x;
    const color = bar === unexplained ? 'red' : bar.input.type === 'put' ? 'blue' : 'green';
    shapes.push(
      { type: 'rect', x, y: y - 7, width, height: 14, color, fill: 'light', dashed: bar.completeAt === null },
      { type: 'text', x, y: y - 17, text: labelOf(bar) },
    );
    const instant = instants.get(bar);
    if (instant !== undefined && instant >= first)
      shapes.push({ type: 'circle', x: xOf(instant), y, radius: 3.5, fill: 'solid' });
  }
  const bottom = (names.length + 0.3) * ROW_HEIGHT;
  const copies = upOrDown<Server>(Server, world, down).map(
    ([name, { state }, isUp]) => `${name}${isUp ? '' : ' (down)'}: x = ${quoted(state.values['x'])}`,
  );
  shapes.push(
    { type: 'line', x1: LEFT, y1: bottom, x2: RIGHT, y2: bottom, color: 'quiet', arrow: true },
    { type: 'text', x: RIGHT, y: bottom + 14, text: 'time', color: 'quiet', align: 'end' },
    { type: 'text', x: LEFT, y: bottom + 14, text: copies.toReversed().join(', '), color: 'quiet' },
  );
  const legend =
    'A bar is an operation, dashed until its reply. A dot is an instant at which it can have taken effect.';
  return { width: RIGHT + 4, height: bottom + 24, shapes, captions: [...captions, { text: legend }] };
}

function barsOf(history: readonly (Request | Reply)[]): Bar[] {
  return history.flatMap((event, invokeAt): Bar[] => {
    if (event.type !== 'request') return [];
    const { client, sequence, operation } = event;
    const { key } = operation;
    const input: KeyValueInput =
      operation.type === 'get' ? { type: 'get', key } : { type: 'put', key, value: operation.value };
    const reply = history.findLast((each) => each.client === client && each.sequence === sequence);
    if (reply?.type !== 'reply') return [{ client, invokeAt, completeAt: null, input, output: undefined }];
    const output = input.type === 'get' ? reply.value || null : undefined;
    return [{ client, invokeAt, completeAt: history.indexOf(reply), input, output }];
  });
}

interface Judgement {
  /** The instant of each operation, in the longest order that explains the replies. */
  readonly instants: ReadonlyMap<Bar, number>;
  readonly unexplained: Bar | null;
  readonly captions: Captions;
}

function judge(bars: readonly Bar[]): Judgement {
  const result = checkLinearizability(bars, keyValue);
  if (result.linearizable === 'unknown') return { instants: new Map(), unexplained: null, captions: [] };
  if (result.linearizable) {
    const order = [...result.orders.values()].flat();
    // An operation without a reply needs a place only if a later one has seen it.
    const needed = order.slice(0, order.findLastIndex(({ completeAt }) => completeAt !== null) + 1);
    return { instants: instantsOf(needed), unexplained: null, captions: [] };
  }
  const { cannotPlace, longestPrefix } = result;
  const order = longestPrefix.slice(-EVENTS_SHOWN / 2).map(describe);
  // These are the words of a lab's failure report.
  const captions = errors([
    `No order of the operations explains this reply: ${describe(cannotPlace)}.`,
    ...(order.length === 0
      ? []
      : [`The longest order that explains the other replies ends with: ${order.join(', ')}.`]),
  ]);
  return { instants: instantsOf(longestPrefix), unexplained: cannotPlace, captions };
}

/** Puts each operation as early as the order allows, and spreads those that fall between the same two events. */
function instantsOf(order: readonly Bar[]): ReadonlyMap<Bar, number> {
  const gaps = order.map((_, index) => Math.max(...order.slice(0, index + 1).map(({ invokeAt }) => invokeAt)));
  return new Map(
    order.map((bar, index) => {
      const gap = gaps[index] ?? 0;
      const [first, last] = [gaps.indexOf(gap), gaps.lastIndexOf(gap)];
      return [bar, gap + (index - first + 1) / (last - first + 2)];
    }),
  );
}

function labelOf(bar: Bar): string {
  if (bar.input.type === 'put') return `put ${quoted(bar.input.value)}`;
  return bar.completeAt === null ? 'get' : `get → ${quoted(bar.output)}`;
}

function describe(bar: Bar): string {
  return `${bar.client}'s ${labelOf(bar)}`;
}

function quoted(value: unknown): string {
  return JSON.stringify(value ?? '');
}
