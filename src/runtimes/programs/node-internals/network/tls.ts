/**
 * A stand-in for TLS, whose random bytes cannot be seeded. Node's `TLSSocket` gets a simulated handle in place of
 * OpenSSL, so it carries plain text and checks no certificate. The handshake sends nothing: the client chooses from the
 * server's application protocols (ALPN), and leaves its choice where the server finds it.
 *
 * So a handshake takes no time and never fails, a peer's certificate is empty, and a plain socket can talk to a TLS
 * socket. A server's `ALPNCallback` is not called, and there is no keying material to export.
 */
import type net from 'node:net';
import { PassThrough } from 'node:stream';
import tls from 'node:tls';
import type { EventLoop } from '../../event-loop.ts';
import type { Program } from '../../program.ts';
import type { Replacements } from '../../replacements.ts';
import { symbolOf } from '../binding.ts';
import { completeLater } from './handle.ts';
import { StreamHandle } from './stream-handle.ts';

interface InternalSocket extends tls.TLSSocket {
  _handle: StreamHandle | null;
  _tlsOptions: { isServer?: boolean; requestCert?: boolean; server?: unknown; ALPNProtocols?: Buffer };
}

interface Offer {
  readonly protocols: readonly string[];
  readonly servername?: string | false | null;
}

/** Each simulation's ALPN offers: those of servers by `machine:port`, and those of clients by connection id. */
const offersByLoop = new WeakMap<EventLoop, Map<string | number | undefined, Offer>>();
const CIPHER = 'TLS_AES_256_GCM_SHA384';
/** Stubs for the methods that `TLSSocket` calls on its handle. */
const TLS_METHODS = {
  getCipher: () => ({ name: CIPHER, standardName: CIPHER, version: 'TLSv1.3' }),
  getProtocol: () => 'TLSv1.3',
  hasPeerCertificate: () => true,
  isSessionReused: () => false,
  ...Object.fromEntries(
    ['getCertificate', 'getEphemeralKeyInfo', 'getPeerCertificate'].map((name) => [name, () => ({})]),
  ),
  ...Object.fromEntries(
    [
      ...['enableKeylogCallback', 'enableTrace', 'getFinished', 'getPeerFinished', 'getSession', 'getTLSTicket'],
      ...['getPeerX509Certificate', 'getX509Certificate', 'setMaxSendFragment', 'setSession', 'verifyError'],
      'writesIssuedByPrevListenerDone',
    ].map((name) => [name, () => undefined]),
  ),
};

function offersOf({ loop }: Program): Map<string | number | undefined, Offer> {
  const offers = offersByLoop.get(loop) ?? new Map();
  offersByLoop.set(loop, offers);
  return offers;
}

/** Records a TLS server's ALPN protocols for its clients. Call it when the server has begun to listen. */
export function publishProtocols(program: Program, server: net.Server): void {
  if (!(server instanceof tls.Server)) return;
  const protocols = decodeProtocols(Reflect.get(server, 'ALPNProtocols'));
  offersOf(program).set(`${program.host.name}:${Object(server.address()).port}`, { protocols });
}

/** Decodes an ALPN protocol list, in which each name is prefixed with its length. */
function decodeProtocols(list: Buffer | undefined): string[] {
  if (!list?.length) return [];
  const end = 1 + list.readUInt8(0);
  return [list.toString('latin1', 1, end), ...decodeProtocols(list.subarray(end))];
}

export function replaceTls(replacements: Replacements): void {
  const prototype = tls.TLSSocket.prototype as InternalSocket;
  replacements.method(prototype, '_wrapHandle', ({ program, self, args: [raw, handle], real }) => {
    // Allow a dummy stream: http2-wrapper (a dependency of the package `got`) wraps one while it loads, to find one of
    // Node's classes.
    if (Object(raw).stream instanceof PassThrough) return real();
    if (raw && !(handle instanceof StreamHandle))
      program.refuse('TLS over a stream that is no simulated socket', 'give it a socket from net.connect');
    return Object.assign(handle instanceof StreamHandle ? handle : new StreamHandle(program), TLS_METHODS, {
      receive: (buffered: Buffer) => self.push(buffered),
      setServername: (servername: string) => Object.assign(self, { servername }),
    });
  });
  replacements.method(prototype, '_init', ({ program, self, args, real }) => {
    if (!(self._handle instanceof StreamHandle)) return real();
    const raw = args[0] as net.Socket | undefined;
    Object.assign(self, { server: self._tlsOptions.server, connecting: raw?.connecting ?? true });
    if (raw) takeOver(self, raw, self._handle);
    return self._tlsOptions.isServer ? shakeHands(program, self) : undefined;
  });
  replacements.method(prototype, '_start', ({ program, self, real }) =>
    self.connecting ? real() : shakeHands(program, self),
  );
}

/**
 * Links a TLS socket to the raw socket under it. They share a handle, which reports to the raw socket until it has
 * connected.
 */
function takeOver(secure: InternalSocket, raw: net.Socket, handle: StreamHandle): void {
  raw.on('error', (error) => secure.destroy(error)).on('close', () => secure.destroy());
  secure.on('close', () => raw.destroy());
  Object.assign(secure, { _parent: raw });
  if (!raw.connecting) return;
  const owner = symbolOf(handle, 'owner_symbol');
  Reflect.set(handle, owner, raw);
  raw.once('connect', () => {
    Reflect.set(handle, owner, secure);
    Object.assign(secure, { connecting: false }).emit('connect');
  });
}

function shakeHands(program: Program, socket: InternalSocket): void {
  const { isServer, requestCert = false, ALPNProtocols } = socket._tlsOptions;
  const route = socket._handle?.route;
  const offers = offersOf(program);
  const own = decodeProtocols(ALPNProtocols);
  // A plaintext server or a proxy makes no ALPN offer. Both ends then prefer HTTP/1.1.
  const peer = offers.get(isServer ? route?.id : `${route?.peer}:${route?.remote.port}`);
  const protocol = (peer?.protocols ?? ['http/1.1', ...own]).find((name) => own.includes(name));
  const servername = (isServer ? peer : socket)?.servername ?? false;
  if (!isServer) {
    offers.set(route?.id, { protocols: protocol === undefined ? [] : [protocol], servername });
    const options = Object.getOwnPropertySymbols(socket).find(({ description }) => description === 'connect-options');
    if (options !== undefined) Reflect.get(socket, options).checkServerIdentity = () => undefined;
  }
  completeLater(program, () => {
    if (socket.destroyed) return;
    Object.assign(socket, {
      alpnProtocol: protocol ?? false,
      servername,
      authorized: requestCert,
      _requestCert: requestCert,
      _secureEstablished: true,
    });
    socket.emit('secure');
  });
}
