import type { NodeId } from '../../../../kernel/address.ts';
import { equal } from '../../../../kernel/data/equal.ts';
import { print } from '../../../../kernel/data/print.ts';
import type { Random } from '../../../../kernel/random.ts';
import { fromByteString } from '../../../api/byte-string.ts';
import type { KeyValue } from '../../../api/kv_pb.ts';
import { includes, type KeyRange, type Span, spanOf } from '../../../api/span.ts';
import { WatchCreate } from '../../../api/watch_pb.ts';
import { EVERYTHING } from '../../../machine/requests.ts';
import { keyOf, textOf } from '../requests.ts';
import type { OutsideCalls } from './outside-calls.ts';
import { clientsIn } from './spec.ts';
import { WatchClient, WatchServers } from './watch-client.ts';

const RANGES = [
  EVERYTHING,
  { key: fromByteString('item2'), end: fromByteString('item7') },
  { key: fromByteString('item5'), end: fromByteString('item6') },
];
const RECONNECT_MS = 500;
const MOVE_CHANCE = 0.1;

/** Watches that follow the whole run from its first revision, and resume at other nodes. */
export class Watchers {
  readonly #calls: OutsideCalls;
  readonly #clients: readonly WatchClient[];
  readonly #random: Random;
  #nodes: readonly NodeId[];
  #isRoaming = true;

  /** Opens `count` watches on random ranges, and one on each of `ranges`. */
  constructor(
    count: number,
    ranges: readonly KeyRange[],
    nodes: readonly NodeId[],
    calls: OutsideCalls,
    random: Random,
  ) {
    const { simulation } = calls;
    const servers = new WatchServers({
      simulation,
      runnerAt: (node) => calls.runnerAt(node),
      get compacted() {
        return clientsIn(simulation).compactionRequested;
      },
    });
    this.#calls = calls;
    this.#nodes = nodes;
    this.#random = random;
    this.#clients = Array.from({ length: count + ranges.length }, (_, index) => {
      const range = ranges[index] ?? random.pick(RANGES);
      const client = new WatchClient(servers, WatchCreate.of({ ...range, startRevision: 1 }));
      client.delayMs = random.pick([0, 0, 100]);
      return client;
    });
    if (this.#clients.length > 0) simulation.after(RECONNECT_MS, () => this.#reconnect());
  }

  get hasEvents(): boolean {
    return this.#clients.some(({ responses }) => responses.some(({ events }) => events.length > 0));
  }

  /** Restricts the watches to these nodes, and stops moving them between nodes. */
  confineTo(nodes: readonly NodeId[]): void {
    this.#nodes = nodes;
    this.#isRoaming = false;
  }

  /** Describes a watch that has not delivered the latest write to one of these keys, or returns null. */
  findLagging(keys: ReadonlySet<string>, mustProgress: (span: Span) => boolean = () => true): string | null {
    for (const { request, next, node } of this.#clients) {
      if (!mustProgress(spanOf(request))) continue;
      for (const [revision, { rows }] of clientsIn(this.#calls.simulation).written) {
        const key =
          revision < next ? undefined : rows.keys().find((key) => keys.has(key) && includes(spanOf(request), key));
        if (key !== undefined) return `a watch at ${node ?? 'no node'} did not deliver the put of "${key}"`;
      }
    }
    return null;
  }

  /** Checks that every response has exactly the rows that its revisions wrote in the watched range, in revision order. */
  check(): string | null {
    const written = [...clientsIn(this.#calls.simulation).written].sort(([a], [b]) => a - b);
    for (const { request, responses } of this.#clients) {
      const span = spanOf(request);
      for (const { from, through, events } of responses) {
        const rows = written.flatMap(([revision, { rows }]) =>
          from <= revision && revision <= through ? [...rows.values()] : [],
        );
        const expected = rows.filter((row) => includes(span, keyOf(row)));
        const found = events.flatMap(({ kv }) => kv ?? []);
        const revisions = (all: readonly KeyValue[]) => all.map(({ modRevision }) => modRevision);
        if (!equal(revisions(found), revisions(expected)) || !equal(describe(found), describe(expected)))
          return `for revisions ${from} to ${through}, a watch delivered ${print(describe(found))}, but they wrote ${print(describe(expected))}`;
      }
    }
    return null;
  }

  #reconnect(): void {
    for (const client of this.#clients) {
      const { node } = client;
      const stays =
        node !== null && this.#nodes.includes(node) && !(this.#isRoaming && this.#random.chance(MOVE_CHANCE));
      if (!stays) client.moveTo(this.#random.pick(this.#nodes));
    }
    this.#calls.simulation.after(RECONNECT_MS, () => this.#reconnect());
  }
}

function describe(rows: readonly KeyValue[]): string[] {
  return rows.map((row) => `${row.modRevision}: ${keyOf(row)} = ${textOf(row)}`).sort();
}
