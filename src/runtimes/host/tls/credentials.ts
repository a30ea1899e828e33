import { constants, X509Certificate } from 'node:crypto';
import type { DetailedPeerCertificate, SecureContext, SecureContextOptions, TLSSocket } from 'node:tls';
import { isDeepStrictEqual } from 'node:util';
import { errorMessage } from '../../../kernel/realms.ts';
import { workingDirectory } from '../given-path.ts';
import type { Log } from '../log.ts';
import {
  authoritiesOf,
  CertificateError,
  checkIdentity,
  checkMember,
  type GivenTlsOptions,
  type Identity,
  isForHost,
  parsing,
  readIdentity,
  readTrust,
  type TlsOptions,
  type Trust,
} from './certificates.ts';
import { fromPem } from './der.ts';
import { type Expiry, findExpiry } from './expiry.ts';
import { protocolSettings, type TlsPolicy } from './policy.ts';
import { RevocationChecker } from './revocation.ts';
import { isIntermediateAnchor, isValidAt, nextChangeMs, toTrustedPem } from './trust-anchors.ts';

const RELOAD_INTERVAL_MS = 1_000;

/** Loads node:tls on first use, because most commands never need it. */
export function nodeTls(): typeof import('node:tls') {
  return process.getBuiltinModule('node:tls');
}

interface Loaded {
  readonly settings: SecureContextOptions;
  readonly context: SecureContext;
  readonly trust: Trust | null;
  /**
   * Checks certificate revocation in cases where OpenSSL cannot. Null if there are no revocation lists, or if OpenSSL
   * checks them.
   */
  readonly revocation: RevocationChecker | null;
  /**
   * When these settings must be rebuilt, because an intermediate CA certificate that is trusted without its root
   * expires or becomes valid.
   */
  readonly staleAtMs: number;
  readonly expiry: Expiry;
}

/**
 * The last valid TLS configuration. Its files are reread for each new connection, and every second while a connection
 * is open. Polling is used because a file watcher misses a swapped symlink. The certificate and key reload
 * independently of the authorities and revocation lists, so a half-written key does not delay a revocation.
 */
export class Credentials {
  onLog: Log = () => {};
  /** Called once for each problem that prevents changed files from being loaded. */
  onUnusable: (line: string) => void = (line) => this.onLog(line, { level: 'error', event: 'certificateUnusable' });
  readonly policy: TlsPolicy;
  readonly #options: TlsOptions;
  readonly #workingDirectory: string;
  #identity: Identity | null = null;
  #trust: Trust | null = null;
  #loaded: Loaded | null = null;
  #memberHosts: readonly string[] | null = null;
  #problems: readonly string[] = [];
  readonly #sockets = new Set<TLSSocket>();
  #reloadTimer: NodeJS.Timeout | undefined;

  /** @throws CertificateError */
  constructor(options: GivenTlsOptions, policy: TlsPolicy = {}) {
    this.policy = policy;
    this.#options = options;
    this.#workingDirectory = options.workingDirectory ?? workingDirectory();
    this.#loadTrust();
    this.#loadIdentity();
  }

  /**
   * Requires the current and all future certificates to be valid for a member at `host`.
   * @throws CertificateError
   */
  requireMember(host: string): void {
    if (this.#identity === null)
      throw new CertificateError(
        'the TLS options cert and key are not set: a member needs both to identify itself to other members',
      );
    this.#memberHosts = [host];
    checkMember(this.#identity, this.#trust, this.#memberHosts, this.#options);
  }

  /** Returns whether the current certificate names `host`. */
  isValidFor(host: string): boolean {
    return this.#identity !== null && isForHost(new X509Certificate(this.#identity.cert), host);
  }

  /**
   * Returns the current TLS settings. The result is the same object until the files change, or until an intermediate CA
   * certificate that is trusted without its root expires or becomes valid.
   */
  current(): Loaded {
    const problems = [collectError(() => this.#loadTrust()), collectError(() => this.#loadIdentity())].flat();
    for (const problem of problems)
      if (!this.#problems.includes(problem))
        this.onUnusable(`cannot reload the TLS files, and keeps using the previous certificates: ${problem}`);
    this.#problems = problems;
    if (this.#loaded === null || this.#loaded.staleAtMs <= Date.now())
      this.#loaded = load(this.#identity, this.#trust, this.policy);
    return this.#loaded;
  }

  /** Returns when the certificates in use expire, after reloading the files if they have changed. */
  expiry(): Expiry {
    return this.current().expiry;
  }

  /** Returns whether these settings still have the current authorities and revocation lists. */
  hasCurrentTrust({ trust }: Loaded): boolean {
    return trust === this.#trust;
  }

  /** Tracks a connection, and closes it if the peer's certificate is revoked or its authority is no longer trusted. */
  supervise(socket: TLSSocket): void {
    if (this.#sockets.size === 0) this.#reloadTimer = setInterval(() => this.current(), RELOAD_INTERVAL_MS).unref();
    this.#sockets.add(socket);
    socket.once('close', () => {
      this.#sockets.delete(socket);
      if (this.#sockets.size === 0) clearInterval(this.#reloadTimer);
    });
  }

  #loadIdentity(): void {
    const identity = readIdentity(this.#options, this.#workingDirectory);
    if (identity === null || isDeepStrictEqual(identity, this.#identity)) return;
    checkIdentity(identity, this.#options);
    if (this.#memberHosts !== null) checkMember(identity, this.#trust, this.#memberHosts, this.#options);
    this.#loaded = parsing(this.#options, 'cert', () => load(identity, this.#trust, this.policy));
    this.#identity = identity;
    this.onLog(`loaded a new certificate, valid until ${new X509Certificate(identity.cert).validTo}`, {
      level: 'info',
      event: 'certificateRenewed',
    });
  }

  #loadTrust(): void {
    const trust = readTrust(this.#options, this.#workingDirectory);
    if (trust === null || isDeepStrictEqual(trust, this.#trust)) return;
    const authorities = authoritiesOf(trust, this.#options);
    this.#loaded = parsing(this.#options, 'crl', () => load(this.#identity, trust, this.policy));
    const { ca = [], crl = [] } = this.#trust ?? {};
    this.#trust = trust;
    this.onLog('loaded new authorities or revocation lists', { level: 'info', event: 'trustRenewed' });
    const isWider = ca.every((block) => trust.ca.includes(block)) && isDeepStrictEqual(crl, trust.crl);
    if (isWider) return;
    const lists = trust.crl.map(fromPem);
    for (const socket of this.#sockets)
      if (socket.authorized && needsReverification(socket, authorities, lists)) socket.destroy();
  }
}

function load(identity: Identity | null, trust: Trust | null, policy: TlsPolicy): Loaded {
  const authorities = trust?.ca.map((block) => new X509Certificate(block)) ?? [];
  const anchors = authorities.filter((authority) => isIntermediateAnchor(authority, authorities));
  const lists = trust?.crl ?? [];
  const isLenient = policy.readsOnlyRevokedSerials === true && lists.length > 0;
  const checker = isLenient || anchors.length > 0 ? new RevocationChecker(authorities, lists, policy) : null;
  const revocation = isLenient || anchors.some((anchor) => checker?.hasListOf(anchor)) ? checker : null;
  const nowMs = Date.now();
  const validAnchors = anchors.filter((anchor) => isValidAt(anchor, nowMs));
  // The intermediate authorities appear twice: marked as trusted, and unchanged in `trust.ca`. The marked copies must
  // come first, because OpenSSL keeps the first copy of a certificate.
  const trusted = trust && { ca: [...validAnchors.map(toTrustedPem), ...trust.ca], crl: revocation ? [] : trust.crl };
  // Session tickets are disabled because a resumed session skips certificate checks, including expiry.
  const settings = {
    ...identity,
    ...trusted,
    ...protocolSettings(policy),
    secureOptions: constants.SSL_OP_NO_TICKET,
  } as const;
  return {
    settings,
    context: nodeTls().createSecureContext(settings),
    trust,
    revocation,
    staleAtMs: nextChangeMs(anchors, nowMs),
    expiry: findExpiry(identity, trust, policy),
  };
}

/** Returns the peer's certificate and its issuers, as far as Node knows them. */
export function chainOf(peer: DetailedPeerCertificate): X509Certificate[] {
  const chain = new Set<DetailedPeerCertificate>();
  for (let link = peer; link?.raw && !chain.has(link); link = link.issuerCertificate) chain.add(link);
  return [...chain].map(({ raw }) => new X509Certificate(raw));
}

/**
 * Returns whether an open connection must be closed because new authorities or revocation lists may reject its
 * certificate. The check can give false positives: a serial number's bytes can appear in a revocation list by chance,
 * and the peer may have sent other intermediate certificates than OpenSSL used. A false positive only costs a reconnect, in
 * which OpenSSL does the exact check.
 */
function needsReverification(
  socket: TLSSocket,
  authorities: readonly X509Certificate[],
  lists: readonly Buffer[],
): boolean {
  const links = chainOf(socket.getPeerCertificate(true));
  const isListed = links.some(({ serialNumber }) => lists.some((list) => list.includes(serialNumber, 0, 'hex')));
  // The peer can send arbitrary certificates after its own, so verify every signature in the chain.
  const signed = links.findIndex((link) => authorities.some(({ publicKey }) => link.verify(publicKey)));
  return (
    isListed || signed === -1 || !links.slice(1, signed + 1).every(({ publicKey }, at) => links[at]?.verify(publicKey))
  );
}

function collectError(attempt: () => void): string[] {
  try {
    attempt();
    return [];
  } catch (error) {
    return [errorMessage(error)];
  }
}
