import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { certifiedName, lacksCertificate } from '../../../runtimes/host/tls/tls.ts';
import { TRUSTED, toPrincipal, UNAUTHENTICATED } from '../../machine/auth/principal.ts';
import type { Origin } from './call.ts';

const trusted = new WeakSet<Duplex>();

/** Exempts a connection from authentication, because its client can access the data files anyway. */
export function trust(socket: Socket): Socket {
  trusted.add(socket);
  return socket;
}

export function isTrusted(socket: Duplex): boolean {
  return trusted.has(socket);
}

/** Returns a client's address, and the user that its TLS certificate names, if it presented one. */
export function socketOrigin(socket: Duplex): Origin {
  if (isTrusted(socket)) return { address: '', principal: TRUSTED };
  if (!(socket instanceof Socket)) return { address: '', principal: UNAUTHENTICATED };
  const name = certifiedName(socket);
  // A listener on both IPv6 and IPv4 reports an IPv4 client as ::ffff:10.0.0.1.
  const address = socket.remoteAddress?.replace(/^::ffff:(?=\d+\.)/, '') ?? '';
  return {
    address,
    principal: name === null ? UNAUTHENTICATED : toPrincipal(name),
    lacksCertificate: lacksCertificate(socket),
  };
}
