import { X509Certificate } from 'node:crypto';
import { connect, isIP, type Server, type Socket } from 'node:net';
import type { ConnectionOptions, DetailedPeerCertificate, TLSSocket } from 'node:tls';
import { type Endpoint, withoutRootDot } from '../net/endpoint.ts';
import { countRefusal, type ListenerKind } from '../net/refusals.ts';
import { checkMemberCertificate } from './certificates.ts';
import { type Credentials, chainOf, nodeTls } from './credentials.ts';
import { checkAllowed } from './policy.ts';
import type { RevocationChecker } from './revocation.ts';

/** The TLS settings of a listener. */
export interface ServerTls {
  readonly credentials: Credentials;
  /** If true, callers must present a certificate. A certificate that is presented is verified either way. */
  readonly isMutual: boolean;
  /** Whether the common name in a caller's certificate authenticates the user of that name. Default: true. */
  readonly authenticatesUsers?: boolean;
  /** Whether the store serves callers without a certificate while its authentication is disabled. Default: false. */
  readonly allowsAnonymous?: boolean;
}

/** Connections that were accepted with `authenticatesUsers: false`. */
const anonymous = new WeakSet<Socket>();
/** Connections that were accepted without a certificate, and without `allowsAnonymous`. */
const withoutCertificate = new WeakSet<Socket>();

/** Handshake timeout. It runs from the start of the connection, so sending bytes slowly does not extend it. */
export const HANDSHAKE_MS_MAX = 10_000;
/**
 * ALPN protocols in order of preference. A proxy offers both, and can forward gRPC only over h2. Everything that is served
 * over HTTP/1.1 is also served over h2.
 */
const PROTOCOLS = ['h2', 'http/1.1'];

const UNTRUSTED = 'is not signed by a trusted authority (see ca)';
/** Explanations of certificate verification errors by code. Each follows the words "its certificate". */
const CERTIFICATE_PROBLEMS: Readonly<Record<string, string>> = {
  UNABLE_TO_VERIFY_LEAF_SIGNATURE: UNTRUSTED,
  UNABLE_TO_GET_ISSUER_CERT_LOCALLY: UNTRUSTED,
  UNABLE_TO_GET_ISSUER_CERT: UNTRUSTED,
  SELF_SIGNED_CERT_IN_CHAIN: UNTRUSTED,
  DEPTH_ZERO_SELF_SIGNED_CERT: UNTRUSTED,
  CERT_SIGNATURE_FAILURE: UNTRUSTED,
  CERT_HAS_EXPIRED: 'has expired',
  CERT_NOT_YET_VALID: 'is not valid yet: check the clocks of both machines',
  CERT_REVOKED: 'is revoked',
  INVALID_PURPOSE: 'lacks the required usage: serverAuth for a server, clientAuth for a client',
  UNABLE_TO_GET_CRL: `${UNTRUSTED}, or its authority has no revocation list (see crl)`,
  CRL_SIGNATURE_FAILURE: 'is signed by an authority without a revocation list that can be verified (see crl)',
  CRL_HAS_EXPIRED: 'cannot be checked: the revocation list has expired (see crl)',
  INCOMPLETE_CHAIN: 'cannot be checked for revocation: add the intermediate authority that signed it (see ca)',
};

/** Performs the TLS handshake on accepted connections, and passes on those that succeed. */
export class TlsAcceptor {
  readonly #tls: ServerTls;
  readonly #listener: ListenerKind;
  readonly #onAccepted: (socket: Socket) => void;
  /**
   * Handshakes in progress, keyed by the connection's network addresses. Node.js does not expose the raw socket under a
   * TLS socket, so the addresses are the only way to match the two.
   */
  readonly #pending = new Map<string, { readonly socket: Socket; readonly timeout: NodeJS.Timeout }>();
  readonly #servers = new WeakMap<object, Server>();

  constructor(tls: ServerTls, listener: ListenerKind, take: (socket: Socket) => void) {
    this.#tls = tls;
    this.#listener = listener;
    this.#onAccepted = take;
  }

  accept(socket: Socket): void {
    const addresses = addressesOf(socket);
    const timeout = setTimeout(() => {
      countRefusal(this.#listener, 'tooSlow');
      socket.destroy();
    }, HANDSHAKE_MS_MAX).unref();
    this.#pending.set(addresses, { socket, timeout });
    socket.once('close', () => {
      clearTimeout(timeout);
      if (this.#pending.get(addresses)?.socket === socket) this.#pending.delete(addresses);
    });
    this.#server().emit('connection', socket);
  }

  /** Aborts the handshakes in progress. */
  close(): void {
    for (const { socket } of this.#pending.values()) socket.destroy();
  }

  /** Returns the TLS server for the current credentials. It never listens: accepted sockets are passed to it. */
  #server(): Server {
    const { credentials, isMutual } = this.#tls;
    const loaded = credentials.current();
    const { settings } = loaded;
    const known = this.#servers.get(settings);
    if (known !== undefined) return known;
    // Request a client certificate only if `ca` is set. Otherwise Node would trust any public authority.
    const clientAuth = { requestCert: settings.ca !== undefined, rejectUnauthorized: isMutual };
    const server = nodeTls().createServer({ ...settings, ...clientAuth, ALPNProtocols: PROTOCOLS });
    server.on('secureConnection', (socket) => {
      if (credentials.hasCurrentTrust(loaded)) this.#onSecure(socket, loaded.revocation);
      else socket.destroy(); // the authorities or revocation lists changed during the handshake, so its verification is stale
    });
    server.on('tlsClientError', (error, socket) =>
      this.#refuse(socket, explainAuthorizationError(socket) ?? explainTls(error)),
    );
    this.#servers.set(settings, server);
    return server;
  }

  #onSecure(socket: TLSSocket, revocation: RevocationChecker | null): void {
    if (!socket.authorized && (this.#tls.isMutual || socket.getPeerCertificate()?.raw !== undefined))
      return this.#refuse(socket, explainAuthorizationError(socket));
    const failure = socket.authorized && revocation?.check(chainOf(socket.getPeerCertificate(true)));
    if (failure) return this.#refuse(socket, `its certificate ${CERTIFICATE_PROBLEMS[failure]}`);
    const { raw } = socket.getPeerCertificate();
    const notAllowed = checkAllowed(raw, this.#tls.credentials.policy);
    if (notAllowed !== null) return this.#refuse(socket, `its certificate ${notAllowed}`);
    if (this.#tls.authenticatesUsers === false) anonymous.add(socket);
    if (raw === undefined && this.#tls.allowsAnonymous !== true) withoutCertificate.add(socket);
    clearTimeout(this.#pending.get(addressesOf(socket))?.timeout);
    this.#pending.delete(addressesOf(socket));
    socket.disableRenegotiation();
    socket.on('error', () => socket.destroy());
    this.#tls.credentials.supervise(socket);
    this.#onAccepted(socket);
  }

  /**
   * Closes a connection whose handshake failed, and logs and counts the refusal.
   *
   * @param why  null if the caller simply disconnected, as a port probe does. That is not logged or counted
   */
  #refuse(socket: TLSSocket, why: string | null): void {
    socket.destroy();
    if (why === null) return;
    countRefusal(this.#listener, 'handshake');
    this.#tls.credentials.onLog(`refused a connection at the port for ${this.#listener}: ${why}`, {
      level: 'warn',
      event: 'refused',
      reason: why,
    });
  }
}

/**
 * Opens a connection, with TLS if `credentials` is set. No data is sent before the server's certificate is verified.
 * With `more.lookup`, the time for the handshake starts when the lookup has ended.
 */
export function dial({ host, port }: Endpoint, credentials: Credentials | null, more: ConnectionOptions = {}): Socket {
  if (credentials === null) return connect({ host, port, lookup: more.lookup });
  const loaded = credentials.current();
  const socket = nodeTls().connect({
    ...{ host, port, secureContext: loaded.context, rejectUnauthorized: !credentials.policy.acceptsAnyServer, ...more },
    ...(isIP(host) === 0 && { servername: withoutRootDot(host) }),
    checkServerIdentity: (_host, peer) => {
      // Node passes the whole chain, although its types say otherwise.
      const failure = loaded.revocation?.check(chainOf(peer as DetailedPeerCertificate));
      if (failure)
        return Object.assign(new Error(`its certificate ${CERTIFICATE_PROBLEMS[failure]}`), { code: failure });
      const problem =
        checkMemberCertificate(new X509Certificate(peer.raw), [host]) ?? checkAllowed(peer.raw, credentials.policy);
      return problem === null
        ? undefined
        : Object.assign(new Error(`its certificate ${problem}`), { code: 'otherHost' });
    },
  });
  let timeout: NodeJS.Timeout | undefined;
  const startTimeout = (): void => {
    timeout = setTimeout(() => socket.destroy(), HANDSHAKE_MS_MAX).unref();
  };
  if (more.lookup === undefined) startTimeout();
  else socket.once('lookup', startTimeout);
  socket.once('close', () => clearTimeout(timeout));
  return socket.once('secureConnect', () => {
    clearTimeout(timeout);
    if (credentials.hasCurrentTrust(loaded)) credentials.supervise(socket);
    else socket.destroy();
  });
}

/**
 * Calls `report` when a dialed TLS connection ends, with an explanation if TLS was the likely cause and otherwise with
 * null.
 */
export function onTlsFailure(socket: Socket, report: (why: string | null) => void): void {
  if (!isEncrypted(socket)) return;
  let isSecure = false;
  let hasSentCertificate = false;
  let isReported = false;
  const ended = (error?: Error): void => {
    if (isReported) return;
    isReported = true;
    const isCutOff = !isSecure && codeOf(error) === 'ECONNRESET';
    const isRejected = hasSentCertificate && socket.bytesRead === 0;
    const guess = isCutOff
      ? 'it closed the connection during the handshake: it may not speak TLS'
      : isRejected
        ? CERTIFICATE_REJECTED
        : null;
    report((error && explainTls(error)) ?? guess);
  };
  socket.once('secureConnect', () => {
    isSecure = true;
    hasSentCertificate = socket.authorized && Object.keys(socket.getCertificate() ?? {}).length > 0;
  });
  socket.prependOnceListener('error', ended).prependOnceListener('close', () => ended());
}

/**
 * The explanation for a server that closes the connection after receiving this side's certificate. It can only list
 * likely causes, because a Node.js server rejects a bad certificate without sending a TLS alert.
 */
const CERTIFICATE_REJECTED =
  'it closed the connection after receiving our certificate, which may be revoked, expired, or from an authority that it does not trust: see its log';

function explainTls(error: Error): string | null {
  const code = codeOf(error);
  if (code === 'otherHost') return error.message;
  if (code in CERTIFICATE_PROBLEMS) return `its certificate ${CERTIFICATE_PROBLEMS[code]}`;
  if (/WRONG_VERSION_NUMBER|HTTP_REQUEST|PACKET_LENGTH_TOO_LONG/.test(code)) return 'it does not speak TLS';
  if (code.endsWith('DID_NOT_RETURN_A_CERTIFICATE')) return 'it presented no certificate';
  if (code.endsWith('CERTIFICATE_REQUIRED')) return 'it requires a client certificate: set cert and key';
  if (/BAD_CERTIFICATE|UNKNOWN_CA/.test(code))
    return 'it requires a client certificate from an authority that it trusts (see cert)';
  return /^ERR_(SSL|TLS)_|CERT|CRL/.test(code) ? `TLS failed: ${code}` : null;
}

function explainAuthorizationError({ authorizationError: code }: TLSSocket): string | null {
  return code ? `its certificate ${CERTIFICATE_PROBLEMS[String(code)] ?? `is refused: ${code}`}` : null;
}

/** Returns why the caller's certificate does not identify the member at one of `hosts`, or null if it does. */
export function checkCallerCertificate(socket: Socket, hosts: readonly string[]): string | null {
  if (!isEncrypted(socket) || !socket.authorized) return 'it presented no certificate';
  const problem = checkMemberCertificate(new X509Certificate(socket.getPeerCertificate().raw), hosts);
  return problem === null ? null : `its certificate ${problem}`;
}

/**
 * Returns the common name in the peer's certificate, or null unless the peer presented a verified certificate with one.
 */
export function certifiedName(socket: Socket): string | null {
  if (anonymous.has(socket)) return null;
  const name: unknown = isEncrypted(socket) && socket.authorized ? socket.getPeerCertificate()?.subject?.CN : null;
  return typeof name === 'string' && name !== '' ? name : null;
}

/** Whether a TLS caller presented no certificate to a listener that does not allow anonymous callers. */
export function lacksCertificate(socket: Socket): boolean {
  return withoutCertificate.has(socket);
}

function isEncrypted(socket: Socket): socket is TLSSocket {
  return 'encrypted' in socket;
}

function addressesOf({ localAddress, remoteAddress, remotePort }: Socket): string {
  return `${localAddress} ${remoteAddress} ${remotePort}`;
}

function codeOf(error: Error | undefined): string {
  return error !== undefined && 'code' in error ? String(error.code) : '';
}
