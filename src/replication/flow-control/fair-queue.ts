/**
 * Self-clocked fair queueing (Golestani, 1994). Each client's items leave in the order of their arrival, and the clients
 * that have items get equal shares of the bytes. With one client it is a FIFO.
 *
 * The next item is the first one of the client with the earliest finish time:
 *
 *     finish time = the client's start time + the size of its first item
 *
 * Times are virtual, and count bytes. A client's start time is the finish time of its last item that was served, or the
 * queue's time when the client joined. An item that is removed without being served costs its client nothing.
 */
import { assert } from '../../kernel/assert.ts';
import { SortedMap } from '../../kernel/data/sorted-map.ts';
import { NumberedQueue } from './numbered-queue.ts';

interface Sized {
  readonly client: string;
  readonly bytes: number;
}

/** State of a client that has queued items. */
interface Flow {
  /** Sequence numbers of the client's queued items. */
  readonly numbers: NumberedQueue<number>;
  startTime: number;
}

export class FairQueue<Item extends Sized> {
  /** Each item, with its number in its client's `numbers`. */
  readonly arrivals: NumberedQueue<{ readonly item: Item; readonly place: number }> = new NumberedQueue();
  readonly flows: Map<string, Flow> = new Map();
  /** Each client's first item, by finish time and then by arrival. */
  readonly heads: SortedMap<number> = new SortedMap();
  /** The latest finish time of an item that was served. */
  time = 0;

  get size(): number {
    return this.arrivals.size;
  }

  /** The number that the next item will get. */
  get nextNumber(): number {
    return this.arrivals.nextNumber;
  }

  get oldest(): Item | null {
    return this.arrivals.oldest?.item ?? null;
  }

  get newest(): Item | null {
    return this.arrivals.newest?.item ?? null;
  }

  /** The next item to serve, or null if the queue is empty. */
  get next(): Item | null {
    const head = this.heads.first();
    return head === undefined ? null : this.itemAt(head[1]);
  }

  has(client: string): boolean {
    return this.flows.has(client);
  }

  list(): Item[] {
    return this.arrivals.items.flatMap((arrival) => arrival?.item ?? []);
  }

  push(item: Item): void {
    const flow = this.flows.get(item.client) ?? { numbers: new NumberedQueue(), startTime: this.time };
    const number = this.arrivals.push({ item, place: flow.numbers.push(this.nextNumber) });
    if (flow.numbers.size > 1) return;
    this.flows.set(item.client, flow);
    this.heads.set(this.headKey(flow, number), number);
  }

  /** Removes the item with this sequence number. Does nothing if it was already removed. */
  remove(number: number, outcome: 'served' | 'dropped'): void {
    const arrival = this.arrivals.get(number);
    if (arrival === null) return;
    const { client, bytes } = arrival.item;
    const flow = this.flows.get(client);
    assert(flow !== undefined && flow.numbers.oldest !== null, 'an item must belong to a flow');
    this.heads.delete(this.headKey(flow, flow.numbers.oldest));
    this.arrivals.remove(number);
    flow.numbers.remove(arrival.place);
    if (outcome === 'served') {
      flow.startTime += bytes;
      this.time = Math.max(this.time, flow.startTime);
    }
    const head: number | null = flow.numbers.oldest;
    if (head === null) this.flows.delete(client);
    else this.heads.set(this.headKey(flow, head), head);
  }

  private headKey({ startTime }: Flow, number: number): string {
    return sortable(startTime + this.itemAt(number).bytes) + sortable(number);
  }

  private itemAt(number: number): Item {
    const arrival = this.arrivals.get(number);
    assert(arrival !== null, 'a flow must list only items that are queued');
    return arrival.item;
  }
}

function sortable(count: number): string {
  return String(count).padStart(String(Number.MAX_SAFE_INTEGER).length, '0');
}
