/**
 * A small linearizable store, to show the definition of "Linearizability: A Correctness Condition for Concurrent
 * Objects" (Herlihy and Wing, 1990). It has two copies, and both answer reads.
 *   1. The primary executes a request, and sends its state to the follower if the follower may not have it.
 *   2. The primary replies once the follower has stored the state that the reply reflects.
 *   3. The follower answers reads from its own copy at once.
 * So a write takes effect at the instant at which the follower stores it. Clients retry after a lost message or a crash.
 */
import type { Address } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';
import { EMPTY_STATE, execute, type KeyValueState, type Reply, type Request } from '../key-value.ts';
import { KeyValueClients, type Workload } from '../key-value-clients.ts';

/** The state after `version` writes. It is both a message and a record on disk. */
interface Copy {
  readonly type: 'copy';
  readonly version: number;
  readonly state: KeyValueState;
}

type Message = Request | Reply | Copy | { readonly type: 'stored'; readonly version: number };

interface HeldReply {
  readonly to: Address;
  readonly reply: Reply;
  readonly version: number;
}

export abstract class Server extends Process<Message, never, Copy> {
  version = 0;
  state: KeyValueState = EMPTY_STATE;

  override onRecord({ version, state }: Copy): void {
    this.version = version;
    this.state = state;
  }

  protected store(copy: Copy): void {
    this.persist(copy);
    this.onRecord(copy);
  }
}

export class Primary extends Server {
  /** The highest version that the follower is known to store. */
  acknowledged = 0;
  /** The replies that wait for the follower, by client. */
  held: Map<string, HeldReply> = new Map();
  readonly follower: Address;

  constructor(follower: Address) {
    super();
    this.follower = follower;
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'request') this.onRequest(from, message);
    else if (message.type === 'stored') this.onStored(message.version);
  }

  private onRequest(from: Address, request: Request): void {
    const [state, reply] = execute(this.state, request);
    if (state !== this.state) this.store({ type: 'copy', version: this.version + 1, state });
    if (this.mayReplyAtOnce(request)) {
      this.send(from, reply);
      return;
    }
    this.held.set(request.client, { to: from, reply, version: this.version });
    this.send(this.follower, { type: 'copy', version: this.version, state });
  }

  private onStored(version: number): void {
    this.acknowledged = Math.max(this.acknowledged, version);
    for (const [client, held] of this.held) {
      if (held.version > version) continue;
      this.held.delete(client);
      this.send(held.to, held.reply);
    }
  }

  protected mayReplyAtOnce(_request: Request): boolean {
    return this.acknowledged === this.version;
  }
}

export class Follower extends Server {
  override onMessage(from: Address, message: Message): void {
    if (message.type === 'request') {
      const [, reply] = execute(this.state, message);
      this.send(from, reply);
    } else if (message.type === 'copy') {
      if (message.version > this.version) this.store(message);
      this.send(from, { type: 'stored', version: this.version });
    }
  }
}

/** Sends writes to the primary, and keeps the history for the picture. */
export class Clients extends KeyValueClients<Request> {
  /** Every invocation and response, in real-time order. */
  history: (Request | Reply)[] = [];
  readonly primary: Address;
  /** The server from which a client reads. Default: the primary. */
  readonly readsFrom: Readonly<Record<string, Address>>;

  constructor(primary: Address, readsFrom: Readonly<Record<string, Address>>, workload: Workload) {
    super(workload);
    this.primary = primary;
    this.readsFrom = readsFrom;
  }

  override onRecord(event: Request | Reply): void {
    super.onRecord(event);
    this.history.push(event);
  }

  protected override persist(event: Request | Reply): void {
    super.persist(event);
    this.history.push(event);
  }

  protected override submit(request: Request): void {
    const server = request.operation.type === 'get' ? this.readsFrom[request.client] : undefined;
    this.send(server ?? this.primary, request);
  }

  protected override forgetServer(): void {}

  protected override onRouting(): void {}
}
