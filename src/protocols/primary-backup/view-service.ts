import type { Address } from '../../kernel/address.ts';
import { assert } from '../../kernel/assert.ts';
import { Process } from '../../kernel/process.ts';
import { type Message, PING_INTERVAL_MS, type View } from './messages.ts';

type Timer = { readonly type: 'silent'; readonly server: Address };

const SILENCE_MIN_MS = 3 * PING_INTERVAL_MS;
const SILENCE_MAX_MS = 4 * PING_INTERVAL_MS;

/**
 * Decides which server is the primary and which is the backup. It may suspect a server wrongly. That is safe, because
 * the primary of a view is always the previous primary, or the previous backup after its state transfer.
 */
export class ViewService extends Process<Message, Timer, View> {
  view: View;
  /** Whether the backup has reported that it has the state of this view. */
  isBackupReady = false;
  suspected: Set<Address> = new Set();
  readonly servers: readonly Address[];

  constructor(servers: readonly Address[], first: View) {
    super();
    this.servers = servers;
    this.view = first;
  }

  override onRecord(view: View): void {
    this.view = view;
  }

  override onStart(): void {
    // In the first view both servers start with the empty state, so there is nothing to transfer.
    this.isBackupReady = this.view.number === 1;
    for (const server of this.servers) this.setTimer({ type: 'silent', server }, SILENCE_MIN_MS, SILENCE_MAX_MS);
  }

  override onTimer({ server }: Timer): void {
    this.suspected.add(server);
    this.reconfigure();
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'getPrimary')
      this.send(from, { type: 'primary', client: message.client, primary: this.view.primary });
    if (message.type !== 'ping') return;
    this.suspected.delete(from);
    this.setTimer({ type: 'silent', server: from }, SILENCE_MIN_MS, SILENCE_MAX_MS);
    // Only the backup of a view receives a state transfer in that view.
    if (message.transferredView === this.view.number) this.isBackupReady = true;
    this.send(from, { type: 'view', view: this.view });
    this.reconfigure();
  }

  private reconfigure(): void {
    const { primary, backup } = this.view;
    const hasBackup = backup !== null && !this.suspected.has(backup);
    if (this.suspected.has(primary)) {
      if (!this.isBackupReady) return;
      assert(hasBackup, 'a ready backup is replaced as soon as it is suspected');
      this.changeView(backup);
    } else if (!hasBackup && this.spareFor(primary) !== backup) {
      this.changeView(primary);
    }
  }

  private changeView(primary: Address): void {
    const view = { number: this.view.number + 1, primary, backup: this.spareFor(primary) };
    this.view = view;
    this.isBackupReady = false;
    this.persist(view);
    if (view.backup !== null) this.send(view.backup, { type: 'view', view });
    this.send(primary, { type: 'view', view });
  }

  private spareFor(primary: Address): Address | null {
    return this.servers.find((server) => server !== primary && !this.suspected.has(server)) ?? null;
  }
}
