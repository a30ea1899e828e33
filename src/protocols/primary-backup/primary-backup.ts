import { type Address, Process } from '../../kernel/index.ts';

/** A server that has crashed comes back as another one: it knows nothing. */
interface Life {
  readonly at: Address;
  readonly life: number;
}

/** One serves clients, and another has a copy of all that it does. */
export interface View {
  readonly number: number;
  readonly primary: Life | null;
  readonly backup: Life | null;
}

function isSame(a: Life | null, b: Life | null): boolean {
  return a?.at === b?.at && a?.life === b?.life;
}

/** The state is a count, and the last operation of each client that was counted. */
interface State {
  readonly value: number;
  readonly last: ReadonlyMap<Address, number>;
}

type Message =
  | { readonly type: 'ping'; readonly life: number; readonly view: number }
  | { readonly type: 'view?' }
  | { readonly type: 'view'; readonly view: View }
  | { readonly type: 'copy'; readonly view: number; readonly state: State }
  | { readonly type: 'copied'; readonly view: number; readonly value: number }
  | { readonly type: 'add'; readonly number: number }
  | { readonly type: 'added'; readonly number: number };

const PING_EVERY_MS = 100;
const SILENCE_MS_MAX = 5 * PING_EVERY_MS;

/**
 * Says who is primary and who is backup, after "A Principle for Resilient Sharing of Distributed Resources" (Alsberg and Day,
 * 1976). A view is over only when its primary has said that it knows it: so the next primary always has all the data.
 */
export class ViewService extends Process<Message, { readonly type: 'silent'; readonly server: Address }> {
  view: View = { number: 0, primary: null, backup: null };
  isKnown = true;
  up: Map<Address, number> = new Map();

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'ping') {
      const { life, view } = message;
      this.up.set(from, life);
      this.isKnown ||= view === this.view.number && isSame(this.view.primary, { at: from, life });
      this.setTimer({ type: 'silent', server: from }, SILENCE_MS_MAX);
      this.goOn();
    }
    this.send(from, { type: 'view', view: this.view });
  }

  override onTimer({ server }: { readonly type: 'silent'; readonly server: Address }): void {
    this.up.delete(server);
    this.goOn();
  }

  private goOn(): void {
    if (!this.isKnown) return;
    const { number } = this.view;
    const before = [this.view.primary, this.view.backup].find((server) => this.isUp(server));
    const primary = number === 0 ? this.another(null) : (before ?? null);
    if (primary === null) return; // nobody has the data
    const isKept = this.isUp(this.view.backup) && !isSame(this.view.backup, primary);
    const backup = isKept ? this.view.backup : this.another(primary);
    if (isSame(primary, this.view.primary) && isSame(backup, this.view.backup)) return;
    this.view = { number: number + 1, primary, backup };
    this.isKnown = false;
  }

  private isUp(server: Life | null): boolean {
    return server !== null && this.up.get(server.at) === server.life;
  }

  private another(than: Life | null): Life | null {
    const [first] = [...this.up].filter(([at]) => at !== than?.at).sort(([a], [b]) => (a < b ? -1 : 1));
    return first === undefined ? null : { at: first[0], life: first[1] };
  }
}

const EMPTY: State = { value: 0, last: new Map() };

/** Answers when its backup has the change, too: a backup of a later view takes none, and so an old primary answers nobody. */
export class Server extends Process<Message, 'ping'> {
  /** @internal */
  view: View = { number: 0, primary: null, backup: null };
  /** Is the latest view for which it had all the data, and gave them to its backup. @internal */
  ready = 0;
  /** @internal */
  state: State = EMPTY;
  /** @internal */
  next: { readonly state: State; readonly client: Address | null } | null = null;
  /** @internal */
  readonly service: Address;
  /** @internal */
  readonly life: number;

  constructor(service: Address, life: number) {
    super();
    this.service = service;
    this.life = life;
  }

  private is(server: Life | null): boolean {
    return isSame(server, { at: this.self, life: this.life });
  }

  override onStart(): void {
    this.onTimer();
  }

  override onTimer(): void {
    this.send(this.service, { type: 'ping', life: this.life, view: this.ready });
    this.copy();
    this.setTimer('ping', PING_EVERY_MS);
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'view' && message.view.number > this.view.number) this.enter(message.view);
    if (message.type === 'add' && this.ready > 0 && this.ready === this.view.number) this.add(from, message.number);
    if (message.type === 'copy' && message.view === this.view.number && this.is(this.view.backup)) {
      this.state = message.state;
      this.send(from, { type: 'copied', view: message.view, value: message.state.value });
    }
    const isAwaited = message.type === 'copied' && message.value === this.next?.state.value;
    if (isAwaited && message.view === this.view.number) this.settle();
  }

  private enter(view: View): void {
    this.view = view;
    this.next = null;
    if (this.is(view.primary)) this.change(this.state, null);
  }

  private add(client: Address, number: number): void {
    const last = this.state.last.get(client) ?? 0;
    if (number <= last) this.send(client, { type: 'added', number: last });
    else if (this.next === null) {
      this.change({ value: this.state.value + 1, last: new Map([...this.state.last, [client, number]]) }, client);
    }
  }

  protected change(state: State, client: Address | null): void {
    this.next = { state, client };
    if (this.view.backup === null) this.settle();
    else this.copy();
  }

  private copy(): void {
    if (this.next === null || this.view.backup === null) return;
    this.send(this.view.backup.at, { type: 'copy', view: this.view.number, state: this.next.state });
  }

  protected settle(): void {
    if (this.next === null) return;
    const { state, client } = this.next;
    this.state = state;
    this.next = null;
    this.ready = this.view.number;
    if (client !== null) this.send(client, { type: 'added', number: state.last.get(client) ?? 0 });
  }
}

/** Adds one after the other, and asks again who the primary is when it hears nothing. */
export class Client extends Process<Message, 'again'> {
  added = 0;
  readonly service: Address;
  readonly additions: number;

  constructor(service: Address, additions: number) {
    super();
    this.service = service;
    this.additions = additions;
  }

  override onStart(): void {
    this.onTimer();
  }

  override onTimer(): void {
    if (this.added === this.additions) return;
    this.send(this.service, { type: 'view?' });
    this.setTimer('again', SILENCE_MS_MAX);
  }

  override onMessage(_from: Address, message: Message): void {
    if (message.type === 'view' && message.view.primary !== null && this.added < this.additions) {
      this.send(message.view.primary.at, { type: 'add', number: this.added + 1 });
    }
    if (message.type !== 'added' || message.number !== this.added + 1) return;
    this.added = message.number;
    this.onTimer();
  }
}
