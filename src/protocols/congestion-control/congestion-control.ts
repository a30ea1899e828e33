/**
 * Slow start and congestion avoidance, as combined in appendix B of "Congestion Avoidance and Control" (Jacobson, 1988).
 *   - A new packet enters the network only while fewer than `window` (cwnd) are unacknowledged.
 *   - Below `slowStartLimit` (ssthresh), each acknowledgement adds 1 to the window, which doubles it every round trip.
 *   - From there on, each adds 1 / window, which is one packet every round trip: additive increase.
 *   - A timeout sets the limit to half the window, and the window to 1: multiplicative decrease.
 */
import type { Address } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';
import { requireCount } from '../bounds.ts';

type Message =
  | { readonly type: 'packet'; readonly number: number; readonly from: Address; readonly to: Address }
  | { readonly type: 'received'; readonly number: number };

type Packet = Extract<Message, { type: 'packet' }>;

interface Timeout {
  readonly type: 'timeout';
  readonly number: number;
}

const FORWARD_MS = 1;
const RETRANSMIT_MS = 200;
const INITIAL_SLOW_START_LIMIT = 64;

/** The bottleneck: a drop-tail queue that forwards one packet every `FORWARD_MS`. */
export class Router extends Process<Message, 'forward'> {
  queue: Packet[] = [];
  dropped = 0;
  readonly capacity: number;

  constructor(capacity: number) {
    super();
    this.capacity = capacity;
  }

  override onMessage(_from: Address, message: Message): void {
    if (message.type !== 'packet') return;
    if (this.queue.length === this.capacity) {
      this.dropped += 1;
      return;
    }
    this.queue.push(message);
    if (this.queue.length === 1) this.setTimer('forward', FORWARD_MS);
  }

  override onTimer(): void {
    for (const packet of this.queue.splice(0, 1)) this.send(packet.to, packet);
    if (this.queue.length > 0) this.setTimer('forward', FORWARD_MS);
  }
}

export class Receiver extends Process<Message> {
  override onMessage(_from: Address, message: Message): void {
    if (message.type === 'packet') this.send(message.from, { type: 'received', number: message.number });
  }
}

export class Sender extends Process<Message, Timeout> {
  /** The congestion window, in packets. @internal */
  window = 1;
  /** @internal */
  slowStartLimit: number = INITIAL_SLOW_START_LIMIT;
  /** Number of the next new packet. @internal */
  next = 1;
  /** @internal */
  unacknowledged: Set<number> = new Set();
  /** Number of acknowledged packets. @internal */
  arrived = 0;
  /** Number of timeouts. @internal */
  losses = 0;
  /** @internal */
  readonly router: Address;
  /** @internal */
  readonly receiver: Address;
  /** @internal */
  readonly packets: number;

  constructor(router: Address, receiver: Address, packets: number) {
    super();
    requireCount('packets', packets, 1);
    this.router = router;
    this.receiver = receiver;
    this.packets = packets;
  }

  override onStart(): void {
    this.fillWindow();
  }

  override onMessage(_from: Address, { number }: Message): void {
    if (!this.unacknowledged.delete(number)) return;
    this.cancelTimer({ type: 'timeout', number });
    this.arrived += 1;
    this.window += this.window < this.slowStartLimit ? 1 : 1 / this.window;
    this.fillWindow();
  }

  override onTimer({ number }: Timeout): void {
    this.losses += 1;
    this.slowStartLimit = this.window / 2;
    this.slowDown();
    this.transmit(number);
  }

  protected slowDown(): void {
    this.window = 1;
  }

  private fillWindow(): void {
    for (; this.unacknowledged.size < Math.floor(this.window) && this.next <= this.packets; this.next += 1) {
      this.unacknowledged.add(this.next);
      this.transmit(this.next);
    }
  }

  private transmit(number: number): void {
    this.send(this.router, { type: 'packet', number, from: this.self, to: this.receiver });
    this.setTimer({ type: 'timeout', number }, RETRANSMIT_MS);
  }
}
