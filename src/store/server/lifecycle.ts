import { notExecuted } from '../api/calls/errors.ts';

export function describeQuarantine(member: string): string {
  return `member ${member} has stopped serving, because its data differs from that of the other members; use another member`;
}

/** Tracks whether a member is running, closing, or has failed. Shared by all parts of the member. */
export class Lifecycle {
  /** The error that stopped the member, or null if there was none. */
  failure: Error | null = null;
  isClosing = false;
  /** Whether the member's core replica is quarantined. The member then serves only its status. */
  isQuarantined = false;
  readonly #name: string;
  readonly #onFailure: (error: Error) => void;

  /** @param onFailure  called once, for the first failure */
  constructor(name: string, onFailure: (error: Error) => void) {
    this.#name = name;
    this.#onFailure = onFailure;
  }

  /** Whether `throwIfStopped` would throw. */
  get isStopped(): boolean {
    return this.failure !== null || this.isClosing || this.isQuarantined;
  }

  fail(error: Error): void {
    if (this.failure !== null) return;
    this.failure = error;
    this.#onFailure(error);
  }

  /** @throws UnavailableError  if the member has failed, is closing or is quarantined */
  throwIfStopped(): void {
    if (this.failure !== null) throw notExecuted(`member ${this.#name} has stopped: ${this.failure.message}`);
    if (this.isClosing) throw notExecuted(`member ${this.#name} is closed`);
    if (this.isQuarantined) throw notExecuted(describeQuarantine(this.#name));
  }
}
