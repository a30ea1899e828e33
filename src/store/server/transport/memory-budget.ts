/** Share of the budget for the large messages that are only partly received. */
const ARRIVING_SHARE = 1 / 4;

/** The memory charged to one connection. */
export interface MemoryAccount<Connection> {
  readonly connection: Connection;
  heldBytes: number;
  /**
   * Counts `bytes` of a large message that is only partly received, or releases them if `bytes` is negative. Returns
   * false, and counts nothing, if too many are arriving. A connection may always receive one message.
   */
  reserveArriving(bytes: number): boolean;
  /**
   * Counts `bytes` of memory against this connection, or releases memory if `bytes` is negative. If the shared budget
   * is exceeded, the connection that holds the most memory is closed, which may be this one.
   */
  hold(bytes: number): void;
}

/**
 * Limits the total memory held for all connections. When the limit is exceeded, the connection that holds the most is
 * closed. Rejecting the newest request instead would let one client lock out all others.
 */
export class MemoryBudget<Connection> {
  readonly accounts: Set<MemoryAccount<Connection>> = new Set();
  readonly #disconnect: (connection: Connection) => void;
  readonly #arrivingBytesMax: number;
  #arrivingBytes = 0;
  #freeBytes: number;

  constructor(bytesMax: number, disconnect: (connection: Connection) => void) {
    this.#disconnect = disconnect;
    this.#arrivingBytesMax = ARRIVING_SHARE * bytesMax;
    this.#freeBytes = bytesMax;
  }

  open<Own extends Connection>(connection: Own): MemoryAccount<Own> {
    const hold = (bytes: number): void => {
      account.heldBytes += bytes;
      this.#freeBytes -= bytes;
      if (bytes > 0 && this.#freeBytes < 0) this.#disconnectLargest();
    };
    let arrivingBytes = 0;
    const reserveArriving = (bytes: number): boolean => {
      if (bytes > 0 && arrivingBytes > 0 && this.#arrivingBytes + bytes > this.#arrivingBytesMax) return false;
      arrivingBytes += bytes;
      this.#arrivingBytes += bytes;
      return true;
    };
    const account: MemoryAccount<Own> = { connection, heldBytes: 0, reserveArriving, hold };
    this.accounts.add(account);
    return account;
  }

  #disconnectLargest(): void {
    const largest = this.accounts.values().reduce((a, b) => (b.heldBytes > a.heldBytes ? b : a));
    this.#disconnect(largest.connection);
  }
}
