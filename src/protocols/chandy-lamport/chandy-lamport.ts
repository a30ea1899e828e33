/**
 * "Distributed Snapshots: Determining Global States of Distributed Systems" (Chandy and Lamport, 1985), applied to banks
 * that transfer money to each other. Any number of banks may initiate the snapshot.
 *   1. Marker-sending rule: a bank records its state, and sends a marker on every channel before any further message.
 *   2. Marker-receiving rule: on its first marker, a bank records its state. The state of an incoming channel is the
 *      messages that arrive on it after the bank has recorded, and before that channel's marker.
 * Channels must be reliable and FIFO, and no bank may crash.
 */
import type { Address } from '../../kernel/address.ts';
import { Process } from '../../kernel/process.ts';
import { requireCount } from '../bounds.ts';

type Message = { readonly type: 'money'; readonly amount: number } | { readonly type: 'marker' };

const PAY_EVERY_MS = 20;

export class Bank extends Process<Message, 'pay' | 'record'> {
  balance: number;
  /** Number of transfers still to send. */
  payments: number;
  /** The recorded balance, or null before the bank has recorded its state. */
  recorded: number | null = null;
  /** Recorded state of each incoming channel: the amount in flight. */
  channels: Map<Address, number> = new Map();
  /** Incoming channels that are being recorded, because their marker has not arrived. */
  awaited: Set<Address> = new Set();
  /** Amounts sent and received before the state was recorded, by peer. Only the specification reads them. */
  sentBeforeCut: Map<Address, number> = new Map();
  receivedBeforeCut: Map<Address, number> = new Map();
  readonly others: readonly Address[];
  /** Whether this bank initiates the snapshot. */
  readonly begins: boolean;

  constructor(
    others: readonly Address[],
    { balance, payments, begins }: Readonly<Record<'balance' | 'payments', number>> & { readonly begins: boolean },
  ) {
    super();
    requireCount('other banks', others.length, 1);
    requireCount('payments', payments, 0);
    this.others = others;
    this.balance = balance;
    this.payments = payments;
    this.begins = begins;
  }

  get isComplete(): boolean {
    return this.recorded !== null && this.awaited.size === 0;
  }

  override onStart(): void {
    this.schedulePayment();
    if (this.begins) this.setTimer('record', 1, 5 * PAY_EVERY_MS);
  }

  override onTimer(timer: 'pay' | 'record'): void {
    if (timer === 'record') return this.record();
    const to = this.choose(this.others);
    this.balance -= 1;
    this.payments -= 1;
    this.send(to, { type: 'money', amount: 1 });
    if (this.recorded === null) add(this.sentBeforeCut, to, 1);
    this.schedulePayment();
  }

  override onMessage(from: Address, message: Message): void {
    if (message.type === 'marker') {
      this.record();
      this.awaited.delete(from);
      return;
    }
    this.balance += message.amount;
    if (this.recorded === null) add(this.receivedBeforeCut, from, message.amount);
    if (this.awaited.has(from)) add(this.channels, from, message.amount);
  }

  private record(): void {
    if (this.recorded !== null) return;
    this.recorded = this.balance;
    this.awaited = new Set(this.others);
    for (const each of this.others) this.send(each, { type: 'marker' });
  }

  private schedulePayment(): void {
    if (this.payments > 0) this.setTimer('pay', 1, PAY_EVERY_MS);
  }
}

function add(amounts: Map<Address, number>, peer: Address, amount: number): void {
  amounts.set(peer, (amounts.get(peer) ?? 0) + amount);
}
