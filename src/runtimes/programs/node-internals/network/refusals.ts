/** Refuses any use of a real socket by a simulated program that the other replacements have not intercepted. */

import net from 'node:net';

import type { Replacements } from '../../replacements.ts';
import { nodeBinding } from '../binding.ts';

export const USE_OWN_SOCKET =
  'create the socket inside the simulation, with net.connect, net.createServer or dgram.createSocket';

const OPENING = ['bind', 'bind6', 'connect', 'connect6', 'listen'];
const SENDING = [
  ...['send', 'send6', 'writev', 'writeBuffer'],
  ...['writeAsciiString', 'writeLatin1String', 'writeUcs2String', 'writeUtf8String'],
];

/**
 * The native socket classes and their refused methods. Writes to a pipe are allowed, because standard output and the
 * test runner's channel are pipes.
 */
const NATIVE_SOCKETS = [
  { name: 'TCP', module: 'tcp_wrap', methods: [...OPENING, ...SENDING, 'open'] },
  { name: 'UDP', module: 'udp_wrap', methods: [...OPENING, ...SENDING, 'open'] },
  { name: 'Pipe', module: 'pipe_wrap', methods: OPENING },
].map((socket) => ({ ...socket, prototype: Reflect.get(nodeBinding<object>(socket.module), socket.name).prototype }));

const { Pipe } = nodeBinding<{ Pipe: ObjectConstructor }>('pipe_wrap');
const { TCP } = nodeBinding<{ TCP: ObjectConstructor }>('tcp_wrap');

/**
 * Returns the kind of real connection under a socket, or null if there is none. Standard output and error do not count.
 */
function realConnectionOf(socket: net.Socket): 'TCP' | 'Unix' | null {
  const handle: { _parent?: unknown } | null | undefined = Reflect.get(socket, '_handle');
  const underTls = handle?._parent ?? handle;
  if (Reflect.get(socket, '_isStdio')) return null;
  if (underTls instanceof Pipe) return 'Unix';
  return underTls instanceof TCP ? 'TCP' : null;
}

export function refuseRealNetwork(replacements: Replacements): void {
  // Refuse in `write` and `end`, because real TLS writes to its socket from native code. This also leaves the socket
  // usable for the test.
  for (const key of ['write', 'end']) {
    replacements.method(net.Socket.prototype, key, ({ program, self, real }) => {
      const kind = realConnectionOf(self);
      return kind === null ? real() : program.refuse(`${key} on a real ${kind} socket`, USE_OWN_SOCKET);
    });
  }
  for (const { name, prototype, methods } of NATIVE_SOCKETS) {
    for (const method of methods)
      replacements.method(prototype, method, ({ program }) =>
        program.refuse(`${method} on a real ${name} socket`, USE_OWN_SOCKET),
      );
  }
}
