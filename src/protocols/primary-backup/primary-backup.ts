/**
 * Primary-backup replication, after "A Principle for Resilient Sharing of Distributed Resources" (Alsberg and Day,
 * 1976), with the view service of MIT's course 6.824.
 *   1. The primary executes a request and forwards it to the backup. It replies when the backup has executed it too.
 *   2. In each new view, the primary transfers its state to the backup, including the table that detects retries.
 *   3. If the primary fails, the view service promotes the backup.
 * A deposed primary may not know of the new view. It cannot reply, even to a read, because its former backup ignores it.
 */
import type { Address } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';
import { EMPTY_STATE, execute, type KeyValueState, type Reply, type Request } from '../key-value.ts';
import { type Forward, type Message, PING_INTERVAL_MS, type Transfer, type View } from './messages.ts';

type Stored = { readonly type: 'view'; readonly view: View } | Transfer | Request;

/** A request that the primary has executed, and whose reply waits for the backup. */
interface Pending {
  readonly forward: Forward;
  readonly replyTo: Address;
  readonly reply: Reply;
}

export class Server extends Process<Message, 'ping', Stored> {
  // Persistent state.
  view: View;
  state: KeyValueState = EMPTY_STATE;
  /** Number of requests that `state` reflects. */
  executed = 0;
  /** The latest view in which this server received the primary's state. All servers start with that of view 1. */
  transferredView = 1;

  // Volatile state of a primary.
  pending: Pending[] = [];
  /** Number of requests that the backup is known to have executed, or -1 before its first acknowledgement. */
  acknowledged = -1;

  readonly viewService: Address;

  constructor(viewService: Address, first: View) {
    super();
    this.viewService = viewService;
    this.view = first;
  }

  override onRecord(record: Stored): void {
    if (record.type === 'view') this.view = record.view;
    else if (record.type === 'transfer') this.install(record);
    else this.execute(record);
  }

  override onStart(): void {
    this.setTimer('ping', PING_INTERVAL_MS);
  }

  override onTimer(): void {
    this.ping();
    this.updateBackup();
    this.setTimer('ping', PING_INTERVAL_MS);
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'view') this.onView(message.view);
    else if (message.type === 'request') this.onRequest(from, message);
    else if (!('view' in message) || message.view !== this.view.number) return;
    else if (message.type === 'transfer') this.onTransfer(from, message);
    else if (message.type === 'forward') this.onForward(from, message);
    else this.onAck(message.executed);
  }

  private onView(view: View): void {
    if (view.number <= this.view.number) return;
    this.view = view;
    this.persist({ type: 'view', view });
    this.pending = [];
    this.acknowledged = -1;
    this.updateBackup();
  }

  private ping(): void {
    this.send(this.viewService, { type: 'ping', transferredView: this.transferredView });
  }

  // The primary.

  private onRequest(client: Address, request: Request): void {
    if (this.view.primary === this.self) this.serve(client, request);
  }

  protected serve(replyTo: Address, request: Request): void {
    this.persist(request);
    const reply = this.execute(request);
    if (this.view.backup === null) {
      this.send(replyTo, reply);
      return;
    }
    const forward: Forward = { type: 'forward', view: this.view.number, index: this.executed, request };
    this.pending.push({ forward, replyTo, reply });
    this.send(this.view.backup, forward);
  }

  protected onAck(executed: number): void {
    this.acknowledged = Math.max(this.acknowledged, executed);
    for (const { forward, replyTo, reply } of this.pending) if (forward.index <= executed) this.send(replyTo, reply);
    this.pending = this.pending.filter(({ forward }) => forward.index > executed);
  }

  /** Retransmits the pending requests, or transfers the whole state if the backup may lack earlier ones. */
  private updateBackup(): void {
    const { number, primary, backup } = this.view;
    if (primary !== this.self || backup === null) return;
    if (this.acknowledged < this.executed - this.pending.length) {
      this.send(backup, { type: 'transfer', view: number, executed: this.executed, state: this.state });
    } else {
      for (const { forward } of this.pending) this.send(backup, forward);
    }
  }

  // The backup.

  private onTransfer(primary: Address, transfer: Transfer): void {
    // A former primary may have executed requests that no backup acknowledged. The first transfer overwrites them.
    if (this.transferredView < transfer.view || this.executed < transfer.executed) {
      this.persist(transfer);
      this.install(transfer);
      this.ping();
    }
    this.send(primary, { type: 'ack', view: this.view.number, executed: this.executed });
  }

  private onForward(primary: Address, { view, index, request }: Forward): void {
    if (this.transferredView !== view) return;
    if (index === this.executed + 1) {
      this.persist(request);
      this.execute(request);
    }
    this.send(primary, { type: 'ack', view, executed: this.executed });
  }

  private install({ view, executed, state }: Transfer): void {
    this.transferredView = view;
    this.executed = executed;
    this.state = state;
  }

  protected execute(request: Request): Reply {
    const [state, reply] = execute(this.state, request);
    this.state = state;
    this.executed += 1;
    return reply;
  }
}
