/** A request-reply client written from the documented wire format of version 0.1. It sends what it is told to, once. */
import { crc32 } from 'node:zlib';
import { BinaryReader, BinaryWriter } from '@bufbuild/protobuf/wire';
import { openUdpLink } from '../../src/compat/host/datagram-link.ts';
import { openTcpLink } from '../../src/compat/host/tcp-link.ts';
import { formatEndpoint } from '../../src/runtimes/host/net/endpoint.ts';
import { REQUEST } from './wire-samples.ts';

const RULES = ['nothing', 'persisted', 'silence', 'incarnations'];
const RESULTS = ['done', 'rejected', 'failed', 'interrupted', 'sessionExpired', 'unavailable'];
const REASONS = ['overloaded', 'staleServer', 'noSuchMethod', 'late', 'otherRule', 'longerSpan', 'underWay'];

export function withChecksum(content: Uint8Array): Buffer {
  const datagram = Buffer.concat([content, Buffer.alloc(4)]);
  datagram.writeUInt32LE(crc32(content), content.length);
  return datagram;
}

export function encodeRequest(request): Buffer {
  const { id, metadata } = request;
  const flags = Number(request.filtered) + 2 * RULES.indexOf(request.afterCrash);
  const writer = new BinaryWriter().raw(Uint8Array.of(0xc3, 1)).string(id.client);
  const { server, spanMs, session, acknowledged, patienceMs, stampMs, sinceStampMs } = request;
  for (const number of [id.life, id.sequence, server, flags, spanMs, session, acknowledged]) writer.uint64(number);
  writer
    .uint64(patienceMs + 1)
    .uint64(stampMs)
    .uint64(sinceStampMs);
  writer.string(request.method).uint32(Object.keys(metadata).length);
  for (const text of Object.entries<string>(metadata).flat()) writer.string(text);
  return withChecksum(writer.bytes(request.body).finish());
}

function decodeResponse(datagram: Buffer) {
  const reader = new BinaryReader(datagram.subarray(1, -4));
  const [type, _client] = [reader.uint32(), reader.string()];
  const [_life, _sequence, server, stampMs, final, kind] = Array.from({ length: 6 }, () => Number(reader.uint64()));
  const outcome = (type === 2 ? RESULTS : REASONS)[kind];
  const body = type === 2 && outcome !== 'sessionExpired' ? new Uint8Array(reader.bytes()) : null;
  return { outcome, server, stampMs, final: final === 1, body, bytes: datagram.length };
}

export async function openWireClient(t, server, transport = 'udp') {
  const responses = new TransformStream<Buffer, Buffer>();
  const [writer, reader] = [responses.writable.getWriter(), responses.readable.getReader()];
  const onDatagram = (datagram: Buffer) => void writer.write(Buffer.from(datagram));
  const link =
    transport === 'udp'
      ? await openUdpLink({ host: '127.0.0.1', port: 0 }, onDatagram)
      : await openTcpLink({ listen: null, onDatagram, onBrokenFrame: () => undefined, datagramBytesMax: 4_096 });
  t.after(() => link.close());
  const to = formatEndpoint(server.endpoint(transport));
  const client = {
    send: (datagram: Uint8Array) => link.send(to, datagram),
    receive: async () => decodeResponse((await reader.read()).value),
    ask(changes = {}) {
      client.send(encodeRequest({ ...REQUEST, ...changes }));
      return client.receive();
    },
    /** Asks for the server's incarnation and a stamp, which a request needs in order to be executed. */
    async greet() {
      const { server, stampMs } = await client.ask({ server: 0, stampMs: 0 });
      // The long time since the stamp keeps requests timely on a slow machine.
      return { server, stampMs, sinceStampMs: 600_000 };
    },
  };
  return client;
}
