import type { NodeId } from '../../../kernel/address.ts';
import type { AnyPacket, EmbeddedMessage, RunEvent, RunRecord } from '../run-record.ts';
import { StoreCalls } from './store-calls.ts';
import { tcpTransfers } from './tcp.ts';
import { contentOfBytes, type Transfer } from './transfer.ts';

/** Returns the messages of a run, in the order in which they were sent. */
export function transfersOf({ events }: RunRecord): Transfer[] {
  const firstArrivals = firstArrivalsOf(events);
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
  const all = [...tcpTransfers(events), ...datagrams, ...calls.transfers, ...embeddedTransfers(events)];
  return all.sort((a, b) => a.sentIn - b.sentIn);
}

function embeddedTransfers(events: readonly RunEvent[]): Iterable<Transfer> {
  const transfers = new Map<EmbeddedMessage, Transfer>();
  for (const [index, event] of events.entries()) {
    if (event.type !== 'embedded') continue;
    const { machine, message } = event;
    const route = { from: machine, to: machine, sentIn: index, receivedIn: index, isEmbedded: true };
    const transfer = { ...route, ...message.content, role: message.role };
    transfers.set(message, transfer);
    const request = message.role === 'response' ? transfers.get(message.request) : undefined;
    if (request !== undefined) request.response = transfer;
  }
  return transfers.values();
}

/**
 * Returns the event at which each datagram and each packet of a store connection was first accepted. A machine accepts
 * only the next packet of a connection that it has open.
 */
function firstArrivalsOf(events: readonly RunEvent[]): ReadonlyMap<AnyPacket, number> {
  const arrivals = new Map<AnyPacket, number>();
  /** The next sequence number by machine and connection. */
  const expected = new Map<NodeId, Map<string, number>>();
  for (const [index, event] of events.entries()) {
    if (event.type === 'crash' || event.type === 'exit') expected.delete(event.machine);
    if (event.type !== 'send' && event.type !== 'receive') continue;
    const { packet, machine } = event;
    const open = expected.get(machine) ?? new Map<string, number>();
    expected.set(machine, open);
    if (packet.type === 'open') open.set(packet.connection, 0);
    if (packet.type === 'reset') open.delete(packet.connection);
    if (event.type === 'send') continue;
    if (packet.type === 'datagram' && !arrivals.has(packet)) arrivals.set(packet, index);
    if (packet.type === 'data' && open.get(packet.connection) === packet.sequence) {
      open.set(packet.connection, packet.sequence + 1);
      arrivals.set(packet, index);
    }
  }
  return arrivals;
}
