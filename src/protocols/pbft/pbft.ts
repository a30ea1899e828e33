import { type Address, address, Process } from '../../kernel/index.ts';

/** A client signs his request: nobody else can make one. */
export interface Request {
  readonly client: Address;
  readonly number: number;
  readonly text: string;
}

/** A request has a place in the order, as the primary of a view gave it. */
export interface Order {
  readonly view: number;
  readonly place: number;
  readonly request: Request;
}

/** A replica brings into a new view the requests that it knows to be prepared. It can't make one up, as messages are signed. */
interface ViewChange {
  readonly view: number;
  readonly from: Address;
  readonly prepared: readonly Order[];
}

export type Message =
  | { readonly type: 'request'; readonly request: Request }
  | ({ readonly type: 'pre-prepare' } & Order)
  | ({ readonly type: 'prepare' } & Order)
  | ({ readonly type: 'commit' } & Order)
  | { readonly type: 'reply'; readonly number: number; readonly result: string }
  | ({ readonly type: 'view-change' } & ViewChange)
  | { readonly type: 'new-view'; readonly view: number; readonly changes: readonly ViewChange[] };

const textOf = ({ client, number, text }: Request): string => `${client} ${number} ${text}`;
const PATIENCE_MS = 500;
const AGAIN_MS = 100;

/** This request fills a place of which nobody can know anything any more. */
const NOTHING: Request = { client: address('nobody'), number: 0, text: 'nothing' };
const isNothing = (request: Request): boolean => textOf(request) === textOf(NOTHING);

/**
 * "Practical Byzantine Fault Tolerance" (Castro and Liskov, 1999): of 3f + 1 replicas, f may lie. The primary gives each request a
 * place; 2f + 1 say so (prepared: no other request has it in this view), and 2f + 1 say that they know that (committed: it
 * keeps it in every later view). Logs are short here, and kept whole: there are no checkpoints.
 */
export class Replica extends Process<Message, 'again' | 'impatient'> {
  /** @internal */
  view = 0;
  /** Is true while it waits for the primary of a new view. @internal */
  isChanging = false;
  /** These orders are of views that it has not entered yet. @internal */
  early: Order[] = [];
  /** The accepted pre-prepares of the current view, by place. Empty during a view change. @internal */
  orders: Map<number, Order> = new Map();
  /** Remembers who says what: `prepare 0 1 ann 1 tea`. @internal */
  said: Map<string, Set<Address>> = new Map();
  /** Holds the requests that it knows to be prepared, by place. @internal */
  prepared: Map<number, Order> = new Map();
  /** @internal */
  committed: Map<number, Request> = new Map();
  /** @internal */
  executed: string[] = [];
  /** These requests have no place yet, or are not executed. @internal */
  waiting: Map<string, Request> = new Map();
  /** @internal */
  changes: Map<Address, ViewChange> = new Map();
  /** As a primary, it began its view with these. @internal */
  proof: readonly ViewChange[] = [];
  /** @internal */
  readonly replicas: readonly Address[];

  constructor(replicas: readonly Address[]) {
    super();
    this.replicas = replicas;
  }

  /** The paper's f: the number of faulty replicas that are tolerated. */
  private get faultyMax(): number {
    return Math.floor((this.replicas.length - 1) / 3);
  }

  /** Any two quorums share f + 1 replicas, and so an honest one. Of 3f + 1 replicas, a quorum is 2f + 1. */
  protected get quorum(): number {
    return Math.floor((this.replicas.length + this.faultyMax) / 2) + 1;
  }

  override onMessage(from: Address, message: Message): void {
    switch (message.type) {
      case 'request':
        this.onRequest(message.request);
        break;
      case 'pre-prepare':
        if (from === this.primaryOf(message.view)) this.accept(message);
        break;
      case 'prepare':
      case 'commit':
        this.note(from, message.type, message);
        break;
      case 'view-change':
        if (from === message.from) this.onViewChange(message);
        break;
      case 'new-view':
        if (from === this.primaryOf(message.view)) this.enter(message.view, message.changes);
        break;
      default:
        break;
    }
  }

  override onTimer(timer: 'again' | 'impatient'): void {
    if (this.waiting.size === 0 && !this.isChanging) return;
    if (timer === 'again') this.repeat();
    else if (this.isChangingAlone) this.setTimer('impatient', PATIENCE_MS);
    else this.changeTo(this.view + 1); // the primary is slow or lies: whoever comes next shall lead
  }

  /**
   * A replica that ran ahead through the views could never be caught up with (section 4.5.2). The paper waits for 2f + 1
   * view-change messages. This waits for f + 1, because replicas that have entered the view do not retransmit theirs.
   */
  private get isChangingAlone(): boolean {
    return (
      this.isChanging && [...this.changes.values()].filter(({ view }) => view >= this.view).length <= this.faultyMax
    );
  }

  /** Any message may be lost. Retransmits all of this view, also for executed places: another replica may still need it. */
  private repeat(): void {
    const { view } = this;
    this.setTimer('again', AGAIN_MS);
    if (this.isChanging) this.sendToAll(this.ownChange());
    else if (this.isPrimary && this.proof.length > 0) this.sendToAll({ type: 'new-view', view, changes: this.proof });
    for (const order of this.orders.values()) {
      if (this.isPrimary) this.sendToAll({ type: 'pre-prepare', ...order });
      this.sendToAll({ type: 'prepare', ...order });
      if (this.prepared.get(order.place)?.view === view) this.sendToAll({ type: 'commit', ...order });
    }
  }

  private ownChange(): Message {
    return { type: 'view-change', view: this.view, from: this.self, prepared: [...this.prepared.values()] };
  }

  private get isPrimary(): boolean {
    return !this.isChanging && this.primaryOf(this.view) === this.self;
  }

  /**
   * Leaves the current view (section 4.4). The view-change message promises that the replica prepares nothing more in earlier
   * views, so it drops their pre-prepares: without one it neither votes nor counts votes.
   */
  private changeTo(view: number): void {
    this.isChanging = true;
    this.view = view;
    this.orders.clear();
    this.setTimer('again', AGAIN_MS);
    this.sendToAll(this.ownChange());
    this.setTimer('impatient', PATIENCE_MS * 2 ** Math.min(view, 3));
  }

  private sendToAll(message: Message): void {
    for (const each of this.replicas) this.send(each, message);
  }

  private primaryOf(view: number): Address | undefined {
    return this.replicas[view % this.replicas.length];
  }

  private onRequest(request: Request): void {
    const text = textOf(request);
    if (this.executed.includes(text)) {
      this.send(request.client, { type: 'reply', number: request.number, result: this.resultOf(text) });
      this.repeat(); // the client lacks replies, so other replicas may lack this one's votes
      return;
    }
    this.expect(request);
    if (this.isPrimary) this.order(request);
  }

  private expect(request: Request): void {
    if (this.executed.includes(textOf(request))) return;
    if (this.waiting.size === 0) {
      this.setTimer('again', AGAIN_MS);
      this.setTimer('impatient', PATIENCE_MS);
    }
    this.waiting.set(textOf(request), request);
  }

  private order(request: Request): void {
    const isOrdered = [...this.orders.values()].some((each) => textOf(each.request) === textOf(request));
    const place = Math.max(0, ...this.orders.keys()) + 1;
    if (isOrdered) return;
    this.accept({ view: this.view, place, request });
    this.sendToAll({ type: 'pre-prepare', view: this.view, place, request });
  }

  private accept({ view, place, request }: Order): void {
    const order = { view, place, request };
    if (view > this.view || (view === this.view && this.isChanging)) this.early.push(order);
    if (view !== this.view || this.isChanging || this.orders.has(place)) return;
    this.orders.set(place, order);
    if (!isNothing(request)) this.expect(request);
    this.sendToAll({ type: 'prepare', ...order });
    this.advance(place);
  }

  /** Logs a vote. One for a later view is kept until that view begins. */
  private note(from: Address, type: 'prepare' | 'commit', { view, place, request }: Order): void {
    if (view < this.view || this.isDecided(type, { view, place, request })) return;
    const what = `${type} ${view} ${place} ${textOf(request)}`;
    const sayers = this.said.get(what) ?? new Set();
    if (sayers.has(from)) return;
    this.said.set(what, new Set([...sayers, from]));
    this.advance(place);
  }

  /** Applies the paper's predicates `prepared` and `committed-local` to the pre-prepare that was accepted in this view. */
  private advance(place: number): void {
    const order = this.orders.get(place);
    if (order === undefined || !this.isDecided('prepare', order)) return;
    if (this.prepared.get(place)?.view !== order.view) {
      this.prepared.set(place, order);
      this.sendToAll({ type: 'commit', ...order });
    }
    if (this.committed.has(place) || !this.isDecided('commit', order)) return;
    this.committed.set(place, order.request);
    this.execute();
  }

  /** Tells whether enough replicas have said this, so that it does not matter who else does. */
  isDecided(type: 'prepare' | 'commit', { view, place, request }: Order): boolean {
    return (this.said.get(`${type} ${view} ${place} ${textOf(request)}`)?.size ?? 0) >= this.quorum;
  }

  private execute(): void {
    for (let next = this.next(); next !== undefined; next = this.next()) {
      const text = textOf(next);
      // Two views may have given one request different places. Only the first takes effect.
      if (isNothing(next) || this.executed.includes(text)) {
        this.executed.push(textOf(NOTHING));
        continue;
      }
      this.executed.push(text);
      this.waiting.delete(text);
      this.send(next.client, { type: 'reply', number: next.number, result: this.resultOf(text) });
    }
    if (this.waiting.size === 0) this.cancelTimer('impatient');
    else this.setTimer('impatient', PATIENCE_MS);
  }

  private next(): Request | undefined {
    return this.committed.get(this.executed.length + 1);
  }

  /** The result of a request is the list of all requests up to it. */
  private resultOf(text: string): string {
    return this.executed.slice(0, this.executed.indexOf(text) + 1).join(', ');
  }

  private onViewChange({ view, from, prepared }: ViewChange): void {
    const known = this.changes.get(from);
    if (known !== undefined && known.view >= view) return;
    this.changes.set(from, { view, from, prepared });
    // One of f + 1 is honest: the view that they all want, or a later one, is not a liar's.
    const later = [...this.changes.values()].map((change) => change.view).filter((wanted) => wanted > this.view);
    if (later.length > this.faultyMax) this.changeTo(Math.min(...later));
    const same = [...this.changes.values()].filter((change) => change.view === this.view);
    if (!this.isChanging || this.primaryOf(this.view) !== this.self || same.length < this.quorum) return;
    this.proof = same;
    this.sendToAll({ type: 'new-view', view: this.view, changes: same });
    this.enter(this.view, same); // at once, so that it never announces this view with a second proof
  }

  /** Any request that may be committed is prepared by one of these, and keeps its place. */
  private enter(view: number, changes: readonly ViewChange[]): void {
    const senders = new Set(changes.map(({ from }) => from));
    const isProven = senders.size >= this.quorum && changes.every((change) => change.view === view);
    if (view < this.view || (view === this.view && !this.isChanging) || !isProven) return;
    this.view = view;
    this.isChanging = false;
    this.orders.clear();
    const kept = new Map<number, Order>();
    for (const order of changes.flatMap(({ prepared }) => prepared)) {
      if (order.view >= (kept.get(order.place)?.view ?? 0)) kept.set(order.place, order);
    }
    for (let place = 1; place <= Math.max(0, ...kept.keys()); place += 1) {
      this.accept({ view, place, request: kept.get(place)?.request ?? NOTHING });
    }
    for (const order of this.early.splice(0)) this.accept(order);
    if (this.isPrimary) for (const request of this.waiting.values()) this.order(request);
  }
}

/** Believes a result when f + 1 replicas give it: one of them is honest. */
export class Client extends Process<Message, 'again'> {
  results: string[] = [];
  replies: Map<Address, string> = new Map();
  readonly replicas: readonly Address[];
  readonly texts: readonly string[];

  constructor(replicas: readonly Address[], texts: readonly string[]) {
    super();
    this.replicas = replicas;
    this.texts = texts;
  }

  override onStart(): void {
    this.onTimer();
  }

  override onTimer(): void {
    const text = this.texts[this.results.length];
    if (text === undefined) return;
    const request = { client: this.self, number: this.results.length + 1, text };
    for (const each of this.replicas) this.send(each, { type: 'request', request });
    this.setTimer('again', 2 * PATIENCE_MS);
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type !== 'reply' || message.number !== this.results.length + 1) return;
    this.replies.set(from, message.result);
    const same = [...this.replies.values()].filter((result) => result === message.result);
    if (same.length <= (this.replicas.length - 1) / 3) return;
    this.results.push(message.result);
    this.replies.clear();
    this.onTimer();
  }
}

/** It gives one place to two requests as the first primary, and tells each replica what makes it believe its own. */
export class Liar extends Replica {
  override onMessage(_from: Address, message: Message): void {
    if (message.type !== 'request') return;
    this.waiting.set(textOf(message.request), message.request);
    const [one, other] = [...this.waiting.values()];
    if (one === undefined || other === undefined || this.waiting.size > 2) return;
    for (const [at, replica] of this.replicas.entries()) {
      const order = { view: 0, place: 1, request: at % 2 === 0 ? one : other };
      for (const type of ['pre-prepare', 'prepare'] as const) this.send(replica, { type, ...order });
    }
  }
}
