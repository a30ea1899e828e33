import type { RunRecord } from '../run-record.ts';
import { StoreCalls } from './store-calls.ts';
import { tcpTransfers } from './tcp.ts';
import { contentOfBytes, type Transfer } from './transfer.ts';

/** Returns the messages that the packets of a run carried, in the order in which they were sent. */
export function transfersOf({ events }: RunRecord): Transfer[] {
  const firstArrivals = new Map<object, number>();
  for (const [index, event] of events.entries()) {
    if (event.type === 'receive' && !firstArrivals.has(event.packet)) firstArrivals.set(event.packet, index);
  }
  const calls = new StoreCalls();
  const datagrams: Transfer[] = [];
  for (const [sentIn, event] of events.entries()) {
    if (event.type !== 'send') continue;
    const { packet } = event;
    const route = { from: event.machine, to: event.to, sentIn, receivedIn: firstArrivals.get(packet) ?? null };
    if (packet.type === 'data') calls.add(packet.connection, packet.bytes, route);
    if (packet.type === 'datagram')
      datagrams.push({ ...route, ...contentOfBytes('udp', packet.bytes), role: 'message' });
  }
  return [...tcpTransfers(events), ...datagrams, ...calls.transfers].sort((a, b) => a.sentIn - b.sentIn);
}
