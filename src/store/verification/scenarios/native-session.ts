import type { Address } from '../../../kernel/address.ts';
import { SessionClient } from '../../../replication/sessions/session-client.ts';
import type { SessionClientMessage } from '../../../replication/sessions/session-messages.ts';

/** About the time after which `client/backends/links.ts` closes a silent connection. */
const SILENCE_MS = 4_000;
/**
 * The message types that count as responses, from any member, because a simulated leader replies directly to a request
 * that was forwarded to it.
 */
const RESPONSES: readonly SessionClientMessage['type'][] = ['opened', 'reply', 'readReply', 'refused'];

/**
 * The session of a simulated native client. After slow replies, a session may have no time left for retries, and would
 * stay with a dead member. The real client then closes the silent connection, and this class stands in for that.
 *
 * It sends no pings, so unlike the real client it also leaves a live member that answers no request. To hide as few
 * faults as possible, it does nothing while the session retries by itself.
 */
export class SimulatedNativeSession extends SessionClient {
  /** Number of retry timers since the last response or retry. */
  silentTimers = 0;

  override onMessage(from: Address, message: SessionClientMessage): void {
    if (RESPONSES.includes(message.type)) this.silentTimers = 0;
    super.onMessage(from, message);
  }

  override onTimer(timer: 'retry'): void {
    super.onTimer(timer);
    const requests = [...this.calls.values(), ...this.queries.values()];
    const isRetrying = requests.some(({ isResent, phase }) => isResent || phase === 'unsent');
    this.silentTimers = isRetrying ? 0 : this.silentTimers + 1;
    if (this.target !== null && this.silentTimers * this.options.retryMs >= SILENCE_MS) this.leave(this.target);
  }

  /** Reports the member as lost, which moves the session to the next one, and then as reachable for later retries. */
  private leave(member: Address): void {
    const { replicas } = this;
    const index = replicas.indexOf(member);
    const others = [...replicas.slice(index + 1), ...replicas.slice(0, index)];
    this.silentTimers = 0;
    super.onMessage(this.self, { type: 'reachable', replicas: others });
    super.onMessage(this.self, { type: 'reachable', replicas });
  }
}
