/** The parts of Node's network that are not simulated, and the last barrier before a real socket. */
import http2 from 'node:http2';
import net from 'node:net';
import { PassThrough } from 'node:stream';
import tls from 'node:tls';
import type { Replacements } from '../../replacements.ts';
import { nodeBinding } from '../binding.ts';

export const USE_HTTP = 'use plain TCP or http:// in the simulation, for example through an environment variable';
const USE_HTTP_1 = 'use node:http in the simulation, for example through an environment variable';
const USE_OWN_SOCKET =
  'create the socket inside the simulation, with net.connect, net.createServer or dgram.createSocket';

const OPENING = ['bind', 'bind6', 'connect', 'connect6', 'listen'];
const SENDING = [
  ...['send', 'send6', 'writev', 'writeBuffer'],
  ...['writeAsciiString', 'writeLatin1String', 'writeUcs2String', 'writeUtf8String'],
];

/** A native pipe may be written to, because standard output and the test runner's channel are pipes. */
const NATIVE_SOCKETS = [
  { name: 'TCP', module: 'tcp_wrap', methods: [...OPENING, ...SENDING, 'open'] },
  { name: 'UDP', module: 'udp_wrap', methods: [...OPENING, ...SENDING, 'open'] },
  { name: 'Pipe', module: 'pipe_wrap', methods: OPENING },
].map((socket) => ({ ...socket, prototype: Reflect.get(nodeBinding<object>(socket.module), socket.name).prototype }));

const { Pipe } = nodeBinding<{ Pipe: ObjectConstructor }>('pipe_wrap');
const { TCP } = nodeBinding<{ TCP: ObjectConstructor }>('tcp_wrap');

/** Node does not export the class of an HTTP/2 client, so it is taken from a session whose socket never connects. */
const HTTP2_CLIENT: object = Object.getPrototypeOf(
  http2.connect('http://localhost', {
    createConnection: () =>
      Object.assign(new net.Socket(), { _handle: { isStreamBase: true, setNoDelay() {} }, connecting: true }),
  }),
);

/** Returns the kind of real connection under a socket, or null if there is none. Standard output and error are none. */
function realConnectionOf(socket: net.Socket): 'TCP' | 'Unix' | null {
  const handle: { _parent?: unknown } | null | undefined = Reflect.get(socket, '_handle');
  const underTls = handle?._parent ?? handle;
  if (Reflect.get(socket, '_isStdio')) return null;
  if (underTls instanceof Pipe) return 'Unix';
  return underTls instanceof TCP ? 'TCP' : null;
}

export function refuseRealNetwork(replacements: Replacements): void {
  const refuse = (owner: object, key: string, name: string, advice: string): void =>
    replacements.method(owner, key, ({ program }) => program.refuse(name, advice));

  replacements.method(tls, 'connect', ({ program, args: [first] }) => {
    const { host, port }: tls.ConnectionOptions = Object(first);
    return program.refuse(`tls.connect${host && port ? ` to ${host}:${port}` : ''} (TLS or HTTPS)`, USE_HTTP);
  });
  // While it loads, http2-wrapper (which got imports) wraps a stream that leads nowhere, to find one of Node's classes.
  replacements.method(tls.TLSSocket.prototype, '_wrapHandle', ({ program, args: [wrap], real }) =>
    Object(wrap).stream instanceof PassThrough ? real() : program.refuse('tls.TLSSocket', USE_HTTP),
  );
  for (const key of ['connect', 'createServer', 'createSecureServer', 'performServerHandshake']) {
    refuse(http2, key, `http2.${key}`, USE_HTTP_1);
  }
  // TLS and HTTP/2 write to their sockets from native code. A refusal here also leaves the socket usable for the test.
  refuse(HTTP2_CLIENT, 'request', 'request on a real HTTP/2 session', USE_HTTP_1);
  for (const key of ['write', 'end']) {
    replacements.method(net.Socket.prototype, key, ({ program, self, real }) => {
      const kind = realConnectionOf(self);
      return kind === null ? real() : program.refuse(`${key} on a real ${kind} socket`, USE_OWN_SOCKET);
    });
  }
  for (const { name, prototype, methods } of NATIVE_SOCKETS) {
    for (const method of methods) refuse(prototype, method, `${method} on a real ${name} socket`, USE_OWN_SOCKET);
  }
}
