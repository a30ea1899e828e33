/** The parts of Node's network that are not simulated, and the last barrier before a real socket. */
import http2 from 'node:http2';
import { PassThrough } from 'node:stream';
import tls from 'node:tls';
import { nodeBinding } from '../node-binding.ts';
import type { Replacements } from '../replacements.ts';

export const USE_HTTP = 'use plain TCP or http:// in the simulation, for example through an environment variable';
const USE_HTTP_1 = 'use node:http in the simulation, for example through an environment variable';
const USE_OWN_SOCKET =
  'create the socket inside the simulation, with net.connect, net.createServer or dgram.createSocket';

const OPENING = ['bind', 'bind6', 'connect', 'connect6', 'listen'];
const SENDING = [
  ...['send', 'send6', 'writev', 'writeBuffer'],
  ...['writeAsciiString', 'writeLatin1String', 'writeUcs2String', 'writeUtf8String'],
];

/** Pipes may be written to, because standard output and the test runner's channel are pipes. */
const NATIVE_SOCKETS = [
  { name: 'TCP', module: 'tcp_wrap', methods: [...OPENING, ...SENDING, 'open'] },
  { name: 'UDP', module: 'udp_wrap', methods: [...OPENING, ...SENDING, 'open'] },
  { name: 'Pipe', module: 'pipe_wrap', methods: OPENING },
].map((socket) => ({ ...socket, prototype: Reflect.get(nodeBinding<object>(socket.module), socket.name).prototype }));

export function refuseRealNetwork(replacements: Replacements): void {
  const refuse = (owner: object, key: string, name: string, advice: string): void =>
    replacements.method(owner, key, ({ program }) => program.refuse(name, advice));

  refuse(tls, 'connect', 'tls.connect', USE_HTTP);
  // While it loads, http2-wrapper (which got imports) wraps a stream that leads nowhere, to find one of Node's classes.
  replacements.method(tls.TLSSocket.prototype, '_wrapHandle', ({ program, args: [wrap], real }) =>
    Object(wrap).stream instanceof PassThrough ? real() : program.refuse('tls.TLSSocket', USE_HTTP),
  );
  for (const key of ['connect', 'createServer', 'createSecureServer', 'performServerHandshake']) {
    refuse(http2, key, `http2.${key}`, USE_HTTP_1);
  }
  for (const { name, prototype, methods } of NATIVE_SOCKETS) {
    for (const method of methods) refuse(prototype, method, `${method} on a real ${name} socket`, USE_OWN_SOCKET);
  }
}
