import type { Outcome } from '../../../protocols/index.ts';
import type { Bequest, Ticket } from '../messages.ts';

/** A client that repeats a request after so long may have it executed twice. */
export const RECEIPT_MS = 600_000;
const CLIENTS_MAX = 20_000;
const OUTCOMES_MAX = 65_536;

interface Account {
  usedAtMs: number;
  acknowledged: number;
  readonly outcomes: Map<number, Outcome>;
}

/**
 * Remembers what became of clients' requests. Unlike sessions, receipts go with the keys when a group splits, so a request that
 * is repeated meets its receipt wherever its keys are by then ("Implementing Linearizability at Large Scale and Low Latency",
 * Lee, Park, Kejriwal, Matsushita, Ousterhout, 2015).
 */
export class Receipts {
  /** The client that was silent longest is first. */
  accounts: Map<string, Account> = new Map();

  find({ client, sequence }: Ticket): Outcome | 'acknowledged' | null {
    const account = this.accounts.get(client);
    if (account === undefined) return null;
    return account.outcomes.get(sequence) ?? (sequence <= account.acknowledged ? 'acknowledged' : null);
  }

  note({ client, sequence, acknowledged }: Ticket, outcome: Outcome, timeMs: number): void {
    const account = this.use(client, timeMs);
    account.acknowledged = Math.max(account.acknowledged, acknowledged);
    for (const oldest of account.outcomes.keys()) {
      if (oldest > account.acknowledged && account.outcomes.size < OUTCOMES_MAX) break;
      account.acknowledged = Math.max(account.acknowledged, oldest);
      account.outcomes.delete(oldest);
    }
    account.outcomes.set(sequence, outcome);
  }

  inherit({ receipts }: Bequest, usedAtMs: number): void {
    for (const [client, { acknowledged, outcomes }] of receipts)
      this.accounts.set(client, { usedAtMs, acknowledged, outcomes: new Map(outcomes) });
  }

  private use(client: string, timeMs: number): Account {
    const known = this.accounts.get(client);
    if (known?.usedAtMs === timeMs) return known;
    this.accounts.delete(client);
    for (const [idlest, { usedAtMs }] of this.accounts) {
      if (timeMs - usedAtMs < RECEIPT_MS && this.accounts.size < CLIENTS_MAX) break;
      this.accounts.delete(idlest);
    }
    const account = { acknowledged: 0, outcomes: new Map(), ...known, usedAtMs: timeMs };
    this.accounts.set(client, account);
    return account;
  }
}
