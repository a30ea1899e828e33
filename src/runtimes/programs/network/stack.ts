import type { Random } from '../../../kernel/random.ts';
import type { NetworkPacket } from './packet.ts';

/** What a network stack needs from its machine. After a crash no timer fires and no packet is sent. */
export interface NetworkHost {
  readonly name: string;
  readonly random: Random;
  /** The names of all machines, in the order in which they were added. */
  machines(): readonly string[];
  now(): number;
  /** Returns a function that cancels the timer. */
  setTimer(delayMs: number, callback: () => void): () => void;
  /** Sends a packet, which faults may lose, delay, duplicate or reorder. `to` may be this machine. */
  transmit(to: string, packet: NetworkPacket): void;
}

/** The TCP and UDP of a machine's kernel, from a boot until the next crash. It outlives the machine's program. */
export class NetworkStack {
  readonly host: NetworkHost;

  constructor(host: NetworkHost) {
    this.host = host;
  }

  receive(_from: string, _packet: NetworkPacket): void {}
}
