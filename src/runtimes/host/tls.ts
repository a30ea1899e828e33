import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';

/** Returns the common name in the other side's certificate, if it has shown one that the authority vouches for. */
export function certifiedName(socket: Socket): string | null {
  const name: unknown = isEncrypted(socket) && socket.authorized ? socket.getPeerCertificate()?.subject?.CN : null;
  return typeof name === 'string' && name !== '' ? name : null;
}

function isEncrypted(socket: Socket): socket is TLSSocket {
  return 'encrypted' in socket;
}
