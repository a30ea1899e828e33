/** Puts simulated handles under `net.Socket` and `net.Server`. Everything above the handle is Node's own code. */
import net from 'node:net';

import type { Replacements } from '../../replacements.ts';
import { nodeBinding, symbolOf } from '../binding.ts';
import { ServerHandle } from './server-handle.ts';
import { StreamHandle } from './stream-handle.ts';
import { publishProtocols } from './tls.ts';

const kReinitializeHandle = symbolOf(net.Socket.prototype, 'kReinitializeHandle');
const { constants } = nodeBinding<{ constants: { UV_TCP_IPV6ONLY: number; UV_TCP_REUSEPORT?: number } }>('tcp_wrap');

interface InternalSocket extends net.Socket {
  _handle: unknown;
  _peername: unknown;
  _reset(): void;
}

export function replaceSockets(replacements: Replacements): void {
  const prototype = net.Socket.prototype as InternalSocket;

  replacements.method(prototype, 'connect', ({ program, self, real }) => {
    if (!self._handle || self.destroyed) {
      self._handle = null;
      self._peername = null;
      Reflect.apply(Reflect.get(self, kReinitializeHandle), self, [new StreamHandle(program)]);
    }
    if (self._handle instanceof StreamHandle) {
      // An agent that outlives the program must not give this socket to a later one.
      self._handle.onClosed = () => {
        if (!program.isAlive) Reflect.set(self, 'destroyed', true);
      };
    }
    return real();
  });

  // Restore these process-wide defaults after the run, because a program may change them.
  const [isAutomatic, attemptMs] = [net.getDefaultAutoSelectFamily(), net.getDefaultAutoSelectFamilyAttemptTimeout()];
  replacements.onRestore(() => {
    net.setDefaultAutoSelectFamily(isAutomatic);
    net.setDefaultAutoSelectFamilyAttemptTimeout(attemptMs);
  });

  // Node's `resetAndDestroy` accepts only a native handle.
  replacements.method(prototype, 'resetAndDestroy', ({ self, real }) => {
    if (!(self._handle instanceof StreamHandle)) return real();
    if (self.connecting) self.once('connect', () => self._reset());
    else self._reset();
    return self;
  });
}

export function replaceServers(replacements: Replacements): void {
  replacements.method(net.Server.prototype, '_listen2', ({ program, self, args, real }) => {
    const [host, port, addressType, backlog, fd, flags = 0] = args as [
      string | null,
      number,
      ...(number | undefined)[],
    ];
    if (typeof fd === 'number' || Reflect.get(self, '_handle')) {
      program.refuse('net.Server.listen on a file descriptor or handle', 'listen on a port');
    }

    const address = host || '::';
    const isIpv6Only = (flags & constants.UV_TCP_IPV6ONLY) !== 0;
    const isShared = (flags & (constants.UV_TCP_REUSEPORT ?? 0)) !== 0;
    Reflect.set(self, '_handle', new ServerHandle(program, { address, port, isIpv6Only, isShared }));
    real([address, port, host ? addressType : 6, backlog, fd, flags]);
    publishProtocols(program, self);
  });
}
