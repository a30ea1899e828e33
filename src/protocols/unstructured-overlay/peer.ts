/**
 * Search in an unstructured overlay (Lv, Cao, Cohen, Li and Shenker, 2002). No peer knows where an item is, so a query
 * travels along the partial views until it meets a peer that has the item, or until its TTL runs out.
 *   - Flooding: forward the query to all neighbours except its sender, unless it has been forwarded before.
 *   - Random walk: forward the query to one random neighbour. A walk may visit a peer again.
 * A peer that has the item sends a hit to the origin. Nobody reports a miss, so the origin gives up after a timeout.
 */

import type { Address } from '../../kernel/address.ts';
import { assert } from '../../kernel/assert.ts';
import { Process } from '../../kernel/process.ts';
import { type ShuffleMessage, View, type ViewOptions } from './view.ts';

export interface Search {
  readonly item: string;
  readonly method: 'flood' | 'walk';
  /** The maximum number of hops. */
  readonly ttl: number;
  /** The time from the peer's start to the search. Default: the search begins at once. */
  readonly afterMs?: number;
}

export type SearchResult =
  { readonly type: 'found'; readonly holder: Address; readonly hops: number } | { readonly type: 'given up' };

/** Identifies a search among those of all peers, and of all their boots. */
export interface SearchId {
  readonly origin: Address;
  readonly life: number;
  readonly index: number;
}

export interface Query {
  readonly type: 'flood' | 'walk';
  readonly id: SearchId;
  readonly item: string;
  /** The number of further hops that the query may take. */
  readonly ttl: number;
}

/** `ttl` is what the query had left when it arrived. */
type Hit = { readonly type: 'hit'; readonly id: SearchId; readonly ttl: number };

type Timer = 'shuffle' | { readonly type: 'search' | 'give up'; readonly index: number };

export interface PeerOptions extends ViewOptions {
  readonly items: readonly string[];
  readonly searches: readonly Search[];
  /** The number of shuffles that the peer starts, which may be infinite. */
  readonly shuffleCount: number;
  /** The longest delay of a message for which the timers allow. */
  readonly delayMsMax: number;
}

export class Peer extends Process<Query | Hit | ShuffleMessage, Timer, never, SearchResult & { item: string }> {
  readonly view: View;
  /** The floods that this peer has forwarded, as `origin/life/index`, in alphabetical order. */
  forwarded: readonly string[] = [];
  /** The result of each of `searches`, or null until it ends. */
  results: (SearchResult | null)[];
  shufflesLeft: number;
  readonly items: readonly string[];
  readonly searches: readonly Search[];
  readonly delayMsMax: number;
  readonly life: number;

  constructor(options: PeerOptions, life: number) {
    super();
    this.view = new View(options);
    this.results = options.searches.map(() => null);
    this.shufflesLeft = options.shuffleCount;
    this.items = options.items;
    this.searches = options.searches;
    this.delayMsMax = options.delayMsMax;
    this.life = life;
  }

  override onStart(): void {
    this.scheduleShuffle();
    for (const [index, { afterMs }] of this.searches.entries()) {
      if (afterMs === undefined) this.startSearch(index);
      else this.setTimer({ type: 'search', index }, afterMs);
    }
  }

  override onTimer(timer: Timer): void {
    if (timer === 'shuffle') {
      this.view.shuffle();
      this.shufflesLeft -= 1;
      this.scheduleShuffle();
    } else if (timer.type === 'search') this.startSearch(timer.index);
    else this.endSearch(timer.index, { type: 'given up' });
  }

  override onMessage(from: Address, message: Query | Hit | ShuffleMessage): void {
    switch (message.type) {
      case 'flood':
      case 'walk':
        return this.onQuery(from, message);
      case 'hit':
        return this.onHit(from, message);
      case 'shuffle':
        return this.view.onShuffle(from, message.entries);
      case 'shuffle reply':
        return this.view.onShuffleReply(from, message.entries, message.offered);
      default:
        message satisfies never;
    }
  }

  /** The interval is at least a round trip, and random, so that peers do not all shuffle at the same time. */
  private scheduleShuffle(): void {
    if (this.shufflesLeft > 0) this.setTimer('shuffle', 2 * this.delayMsMax, 3 * this.delayMsMax);
  }

  private startSearch(index: number): void {
    const { item, method, ttl } = this.searchAt(index);
    // Allows for every hop and for the hit, with one delay to spare.
    this.setTimer({ type: 'give up', index }, (ttl + 2) * this.delayMsMax);
    this.onQuery(this.self, { type: method, id: { origin: this.self, life: this.life, index }, item, ttl });
  }

  private onQuery(from: Address, query: Query): void {
    const { type, id, item, ttl } = query;
    if (this.items.includes(item)) return this.send(id.origin, { type: 'hit', id, ttl });
    const { neighbours } = this.view;
    if (ttl === 0 || neighbours.length === 0) return;
    const next = { ...query, ttl: ttl - 1 };
    if (type === 'walk') return this.send(this.choose(neighbours), next);
    const key = `${id.origin}/${id.life}/${id.index}`;
    if (this.isDuplicate(key)) return;
    this.forwarded = [...this.forwarded, key].sort();
    for (const neighbour of neighbours) if (neighbour !== from) this.send(neighbour, next);
  }

  protected isDuplicate(key: string): boolean {
    return this.forwarded.includes(key);
  }

  private onHit(holder: Address, { id, ttl }: Hit): void {
    if (id.life !== this.life || this.results[id.index] !== null) return;
    this.cancelTimer({ type: 'give up', index: id.index });
    this.endSearch(id.index, { type: 'found', holder, hops: this.searchAt(id.index).ttl - ttl });
  }

  protected endSearch(index: number, result: SearchResult): void {
    this.results[index] = result;
    this.output({ ...result, item: this.searchAt(index).item });
  }

  private searchAt(index: number): Search {
    const search = this.searches[index];
    assert(search !== undefined, `${this.self} has no search ${index}`);
    return search;
  }
}
