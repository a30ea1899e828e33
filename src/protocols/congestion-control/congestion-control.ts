import { type Address, Process } from '../../kernel/index.ts';

type Message =
  | { readonly type: 'packet'; readonly number: number; readonly from: Address; readonly to: Address }
  | { readonly type: 'received'; readonly number: number };

type Packet = Extract<Message, { type: 'packet' }>;

const PASS_MS = 1;
const PATIENCE_MS = 200;

/** Many share the link: it passes on one packet after the other, and drops what finds its queue full. */
export class Router extends Process<Message, 'pass'> {
  queue: Packet[] = [];
  passed = 0;
  dropped = 0;
  readonly room: number;

  constructor(room: number) {
    super();
    this.room = room;
  }

  override onMessage(_from: Address, message: Message): void {
    if (message.type !== 'packet') return;
    if (this.queue.length === this.room) this.dropped += 1;
    else this.queue.push(message);
    if (this.queue.length === 1) this.setTimer('pass', PASS_MS);
  }

  override onTimer(): void {
    const packet = this.queue.shift();
    if (packet === undefined) return;
    this.passed += 1;
    this.send(packet.to, packet);
    if (this.queue.length > 0) this.setTimer('pass', PASS_MS);
  }
}

export class Receiver extends Process<Message> {
  override onMessage(_from: Address, message: Message): void {
    if (message.type === 'packet') this.send(message.from, { type: 'received', number: message.number });
  }
}

/**
 * "Congestion Avoidance and Control" (Jacobson, 1988): as long as all goes well, a little more is sent at a time, one packet for
 * each round trip; when something is lost, half as much. So senders that know nothing of each other come to share a link
 * ("Analysis of the Increase and Decrease Algorithms for Congestion Avoidance", Chiu and Jain, 1989).
 */
export class Sender extends Process<Message, { readonly type: 'late'; readonly number: number }> {
  /** @internal */
  window = 1;
  /** @internal */
  next = 1;
  /** @internal */
  underway: Set<number> = new Set();
  /** @internal */
  arrived = 0;
  /** @internal */
  losses = 0;
  /** @internal */
  readonly router: Address;
  /** @internal */
  readonly receiver: Address;
  /** @internal */
  readonly packets: number;

  constructor(router: Address, receiver: Address, packets: number) {
    super();
    this.router = router;
    this.receiver = receiver;
    this.packets = packets;
  }

  override onStart(): void {
    this.fill();
  }

  override onMessage(_from: Address, { number }: Message): void {
    if (!this.underway.delete(number)) return;
    this.cancelTimer({ type: 'late', number });
    this.arrived += 1;
    this.window += 1 / this.window;
    this.fill();
  }

  override onTimer({ number }: { readonly type: 'late'; readonly number: number }): void {
    this.losses += 1;
    this.slowDown();
    this.transmit(number);
  }

  protected slowDown(): void {
    this.window = Math.max(1, this.window / 2);
  }

  private fill(): void {
    for (; this.underway.size < Math.floor(this.window) && this.next <= this.packets; this.next += 1) {
      this.underway.add(this.next);
      this.transmit(this.next);
    }
  }

  private transmit(number: number): void {
    this.send(this.router, { type: 'packet', number, from: this.self, to: this.receiver });
    this.setTimer({ type: 'late', number }, PATIENCE_MS);
  }
}
