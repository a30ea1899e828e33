/** The view service and clients of the replicated counter that `primary-backup` was in 0.2. */
import { type Address, address, type NodeId } from '../../kernel/address.ts';
import { type AnyProcess, type Boot, Process } from '../../kernel/process.ts';
import type { Nodes } from '../../protocols/entry.ts';

/** One incarnation of a server. A restarted server has lost its state. */
interface Life {
  readonly at: Address;
  readonly life: number;
}

interface View {
  readonly number: number;
  readonly primary: Life | null;
  readonly backup: Life | null;
}

function isSame(a: Life | null, b: Life | null): boolean {
  return a?.at === b?.at && a?.life === b?.life;
}

/** The counter, and the number of each client's latest addition. */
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

/** Assigns the primary and the backup. It changes a view only after the view's primary has acknowledged it. */
class ViewService extends Process<Message, { readonly type: 'silent'; readonly server: Address }> {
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

/** Increments the counter `additions` times, and looks up the primary before each attempt. */
class Client extends Process<Message, 'again'> {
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

/**
 * Returns a view service and counter clients for servers that the caller supplies.
 * @deprecated Use `keyValueService`.
 */
export function cluster(
  servers: readonly NodeId[],
  additions: Readonly<Record<NodeId, number>>,
  make: (life: number) => AnyProcess,
): Nodes {
  const service = address('views');
  return {
    views: () => new ViewService(),
    ...Object.fromEntries(servers.map((name) => [name, ({ life }: Boot) => make(life)])),
    ...Object.fromEntries(Object.entries(additions).map(([name, count]) => [name, () => new Client(service, count)])),
  };
}
