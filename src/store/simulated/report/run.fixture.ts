import type { NetworkPacket, TcpHeader } from '../../../runtimes/programs/network/packet.ts';
import type { Happening, PlannedFault, RunEvent, RunRecord } from '../run-record.ts';

const CLIENT_PORT = 50_000;
const SERVER_PORT = 80;

/** Builds the record of a run in which `shop` has one TCP connection to `bank`. Each event takes a millisecond. */
export class RunBuilder {
  readonly events: RunEvent[] = [];
  readonly #sentBytes = { shop: 0, bank: 0 };

  constructor() {
    this.add({ type: 'boot', machine: 'shop' }).add({ type: 'boot', machine: 'bank' });
    this.#transmit('shop', { type: 'control', flag: 'syn', sequence: 0, ...headerFrom('shop') });
    this.#transmit('bank', { type: 'control', flag: 'synAck', sequence: 0, ...headerFrom('bank') });
  }

  add(event: Happening | { readonly type: 'fault'; readonly fault: PlannedFault }): this {
    this.events.push({ ...event, atMs: this.events.length });
    return this;
  }

  /** @param arrivals  whether each transmission of the segment arrives */
  write(from: 'shop' | 'bank', data: string | Uint8Array, arrivals: readonly boolean[] = [true]): this {
    const segment = { sequence: this.#sentBytes[from], bytes: Buffer.from(data), ...headerFrom(from) };
    this.#sentBytes[from] += segment.bytes.length;
    for (const arrives of arrivals) this.#transmit(from, { type: 'segment', ...segment }, arrives);
    return this;
  }

  close(from: 'shop' | 'bank'): this {
    this.#transmit(from, { type: 'control', flag: 'fin', sequence: this.#sentBytes[from], ...headerFrom(from) });
    return this;
  }

  failed(summary: string | null, faults: readonly PlannedFault[] = []): RunRecord {
    const failure = summary === null ? null : { kind: 'threw' as const, summary, cause: undefined, atMs: 1_000 };
    return { seed: 7, members: [], faults, events: this.events, failure };
  }

  #transmit(from: 'shop' | 'bank', packet: NetworkPacket, arrives = true): void {
    const to = from === 'shop' ? 'bank' : 'shop';
    this.add({ type: 'send', machine: from, to, packet });
    if (arrives) this.add({ type: 'receive', machine: to, from, packet });
  }
}

function headerFrom(machine: string): TcpHeader {
  const [fromPort, toPort] = machine === 'shop' ? [CLIENT_PORT, SERVER_PORT] : [SERVER_PORT, CLIENT_PORT];
  return { fromPort, toPort, connection: 1, acknowledged: 0, windowEnd: 65_536 };
}
