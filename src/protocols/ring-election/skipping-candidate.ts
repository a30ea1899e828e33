/**
 * The ring election that skips dead nodes, from Tanenbaum and van Steen's "Distributed Systems".
 *   1. A node that finds the leader dead sends `election` around the ring. Each node appends itself.
 *   2. When the message returns, the highest node in it is the leader, and `coordinator` goes around to announce that.
 * Every hop is acknowledged. Without an ack, the sender tries the node after the silent one. Announcements of
 * concurrent elections can overtake each other, so the leader repeats its announcement periodically.
 */

import type { Address } from '../../kernel/address.ts';
import { assert } from '../../kernel/assert.ts';
import { Process } from '../../kernel/process.ts';

/** `visited` lists the nodes that the message has passed, starting with its initiator. */
type Token =
  | { readonly type: 'election'; readonly visited: readonly Address[] }
  | { readonly type: 'coordinator'; readonly visited: readonly Address[]; readonly leader: Address };

type Message =
  Token | { readonly type: 'ack'; readonly token: Token } | { readonly type: 'ping' } | { readonly type: 'pong' };

type Timer =
  'monitor' | 'leader timeout' | { readonly type: 'ack timeout'; readonly to: Address; readonly token: Token };

const MONITOR_INTERVAL_MS = [100, 200] as const;
export const REPLY_TIMEOUT_MS = 21;

export class SkippingCandidate extends Process<Message, Timer> {
  leader: Address | null = null;
  /** All nodes in ring order, with their numbers. */
  readonly numbers: ReadonlyMap<Address, number>;
  /** Only the specification reads this. */
  readonly hasRestarted: boolean;
  /** Longer than any round trip, so only a dead node times out. */
  readonly replyTimeoutMs: number;

  constructor(numbers: ReadonlyMap<Address, number>, hasRestarted: boolean, replyTimeoutMs: number = REPLY_TIMEOUT_MS) {
    super();
    this.replyTimeoutMs = replyTimeoutMs;
    this.numbers = numbers;
    this.hasRestarted = hasRestarted;
  }

  override onStart(): void {
    this.setTimer('monitor', ...MONITOR_INTERVAL_MS);
  }

  override onTimer(timer: Timer): void {
    if (timer === 'monitor') this.monitor();
    else if (timer === 'leader timeout') this.startElection();
    else this.sendPast(timer.to, timer.token);
  }

  override onMessage(from: Address, message: Message): void {
    switch (message.type) {
      case 'election':
      case 'coordinator':
        this.send(from, { type: 'ack', token: message });
        return this.onToken(message);
      case 'ack':
        return this.cancelTimer({ type: 'ack timeout', to: from, token: message.token });
      case 'ping':
        if (this.leader === this.self) this.send(from, { type: 'pong' });
        return;
      case 'pong':
        this.cancelTimer('leader timeout');
        return this.setTimer('monitor', ...MONITOR_INTERVAL_MS);
      default:
        message satisfies never;
    }
  }

  private monitor(): void {
    if (this.leader === null) this.startElection();
    else if (this.leader === this.self) this.initiate({ type: 'coordinator', visited: [], leader: this.self });
    else {
      this.send(this.leader, { type: 'ping' });
      this.setTimer('leader timeout', this.replyTimeoutMs);
    }
  }

  private startElection(): void {
    this.initiate({ type: 'election', visited: [] });
  }

  private initiate(token: Token): void {
    this.onToken(token);
    this.setTimer('monitor', ...MONITOR_INTERVAL_MS);
  }

  /** A token stops at the first node that it visits twice, so it stops even if its initiator has crashed. */
  private onToken(token: Token): void {
    if (token.visited.includes(this.self)) {
      if (token.type === 'election')
        this.onToken({ type: 'coordinator', visited: [], leader: this.highest(token.visited) });
    } else {
      if (token.type === 'coordinator') {
        // This node was down during that election. It starts its own.
        if (this.highest([token.leader, this.self]) !== token.leader) return;
        this.leader = token.leader;
      }
      this.sendPast(this.self, { ...token, visited: [...token.visited, this.self] });
    }
  }

  /** Sends the token to the node that follows `node` in the ring. */
  private sendPast(node: Address, token: Token): void {
    const ring = [...this.numbers.keys()];
    const to = ring[(ring.indexOf(node) + 1) % ring.length];
    assert(to !== undefined, 'the ring must not be empty');
    this.send(to, token);
    this.setTimer({ type: 'ack timeout', to, token }, this.replyTimeoutMs);
  }

  private highest(nodes: readonly Address[]): Address {
    const [highest] = [...this.numbers].filter(([at]) => nodes.includes(at)).sort(([, a], [, b]) => b - a);
    assert(highest !== undefined, 'an election must have visited a node');
    return highest[0];
  }
}
