/**
 * Checks certificate revocation lists (CRLs) when `ca` contains an intermediate authority without its root. OpenSSL, as
 * Node.js configures it, cannot do this: it also demands a verified CRL for the intermediate's own certificate, and
 * verifying that needs the root. As in etcd, the CRLs are trusted like the rest of the configuration, without a
 * signature check.
 *
 * It also checks the lists under `readsOnlyRevokedSerials`, because OpenSSL cannot be told to accept an expired one.
 */
import type { X509Certificate } from 'node:crypto';
import { childrenOf, type DerValue, fromPem, isConstructed, readValues, TAG } from './der.ts';
import type { TlsPolicy } from './policy.ts';
import { isIssuedBy, isValidAt } from './trust-anchors.ts';

/**
 * Why a revocation check failed. These are OpenSSL's error codes, except `INCOMPLETE_CHAIN`, which means that a
 * certificate between the peer's and a trusted authority is not available to this check.
 */
export type RevocationFailure = 'CERT_REVOKED' | 'UNABLE_TO_GET_CRL' | 'CRL_HAS_EXPIRED' | 'INCOMPLETE_CHAIN';

interface RevocationList {
  readonly issuer: string;
  readonly nextUpdateMs: number;
  readonly serialNumbers: ReadonlySet<string>;
}

export class RevocationChecker {
  readonly #authorities: readonly X509Certificate[];
  readonly #lists: readonly RevocationList[];
  readonly #readsOnlySerials: boolean;

  /** @param lists  the certificate revocation lists, each as one PEM block */
  constructor(authorities: readonly X509Certificate[], lists: readonly string[], policy: TlsPolicy) {
    this.#authorities = authorities;
    this.#readsOnlySerials = policy.readsOnlyRevokedSerials === true;
    this.#lists = lists.map(parseList);
  }

  hasListOf(authority: X509Certificate): boolean {
    const { subject } = identify(authority);
    return this.#lists.some(({ issuer }) => issuer === subject);
  }

  /**
   * Checks a peer's certificate chain against the revocation lists. Returns null if it passes.
   * @param chain  the peer's certificate, which OpenSSL has verified, followed by any intermediate certificates that
   *   the peer sent. These need not be the ones that OpenSSL used, so they count only if they lead to a trusted authority
   */
  check([leaf, ...sent]: readonly X509Certificate[]): RevocationFailure | null {
    if (leaf === undefined) return 'INCOMPLETE_CHAIN';
    // Ignore expired intermediates. OpenSSL skips them too, and may have used a revoked renewal with the same key
    // instead.
    const intermediates = sent.filter((certificate) => certificate.ca && isValidAt(certificate, Date.now()));
    const unused = new Set([...this.#authorities, ...intermediates]);
    for (let certificate = leaf; ;) {
      const { issuer, serialNumber } = identify(certificate);
      const lists = this.#lists.filter((list) => list.issuer === issuer);
      if (lists.some(({ serialNumbers }) => serialNumbers.has(serialNumber))) return 'CERT_REVOKED';
      const isTrusted = this.#authorities.includes(certificate);
      const candidates = [...unused].filter((candidate) => !isTrusted || this.#authorities.includes(candidate));
      const link = candidates.find((candidate) => isIssuedBy(certificate, candidate));
      if (link === undefined) return isTrusted || this.#cannotRevokeAbove(leaf) ? null : 'INCOMPLETE_CHAIN';
      unused.delete(link);
      certificate = link;
      if (this.#readsOnlySerials) continue;
      if (lists.length === 0) return 'UNABLE_TO_GET_CRL';
      if (lists.every(({ nextUpdateMs }) => nextUpdateMs < Date.now())) return 'CRL_HAS_EXPIRED';
    }
  }

  /**
   * Returns whether no revocation list can revoke an authority above `leaf`, so that their certificates need not be
   * available.
   */
  #cannotRevokeAbove(leaf: X509Certificate): boolean {
    const { issuer } = identify(leaf);
    return (
      this.#readsOnlySerials && this.#lists.every((list) => list.issuer === issuer || list.serialNumbers.size === 0)
    );
  }
}

/**
 * Returns the first time at which all revocation lists of one of these authorities have expired, or null if that never
 * happens.
 * @param lists  the certificate revocation lists, each as one PEM block
 */
export function findListExpiryMs(authorities: readonly X509Certificate[], lists: readonly string[]): number | null {
  if (lists.length === 0) return null;
  const subjects = new Set(authorities.map((authority) => identify(authority).subject));
  const used = lists
    .map((block) => headerOf(signedFields(fromPem(block))))
    .filter(({ issuer }) => subjects.has(issuer));
  const ends = [...Map.groupBy(used, ({ issuer }) => issuer).values()].map((own) =>
    Math.max(...own.map(({ nextUpdateMs }) => nextUpdateMs)),
  );
  const firstMs = Math.min(...ends);
  return Number.isFinite(firstMs) ? firstMs : null;
}

/** Returns the fields of a TBSCertificate or TBSCertList (RFC 5280, 4.1 and 5.1). */
function signedFields(der: Buffer): DerValue[] {
  return childrenOf(childrenOf(readValues(der)[0])[0]);
}

function identify({ raw }: X509Certificate): Readonly<Record<'issuer' | 'subject' | 'serialNumber', string>> {
  const fields = signedFields(raw);
  const [, issuer, , subject] = fields.filter(({ tag }) => tag === TAG.sequence);
  return { issuer: nameOf(issuer), subject: nameOf(subject), serialNumber: serialNumberIn(fields) };
}

function parseList(block: string): RevocationList {
  const fields = signedFields(fromPem(block));
  const [, , entries] = fields.filter(({ tag }) => tag === TAG.sequence);
  const revoked = entries === undefined ? [] : childrenOf(entries);
  return { ...headerOf(fields), serialNumbers: new Set(revoked.map((entry) => serialNumberIn(childrenOf(entry)))) };
}

function headerOf(fields: readonly DerValue[]): Omit<RevocationList, 'serialNumbers'> {
  const [, issuer] = fields.filter(({ tag }) => tag === TAG.sequence);
  const [, nextUpdate] = fields.filter(({ tag }) => tag === TAG.utcTime || tag === TAG.generalizedTime);
  return {
    issuer: nameOf(issuer),
    nextUpdateMs: nextUpdate === undefined ? Number.POSITIVE_INFINITY : timeOf(nextUpdate),
  };
}

function serialNumberIn(fields: readonly DerValue[]): string {
  const serialNumber = fields.find(({ tag }) => tag === TAG.integer);
  if (serialNumber === undefined)
    throw new TypeError('malformed certificate or revocation list entry: the serial number is missing');
  return serialNumber.content.toString('hex');
}

/**
 * Converts an X.509 distinguished name to a string for comparison. The ASN.1 string types are ignored, because a
 * revocation list and a certificate may encode the same issuer name with different types.
 */
function nameOf(name: DerValue | undefined): string {
  return childrenOf(name)
    .map((part) => (isConstructed(part) ? `(${nameOf(part)})` : part.content.toString('hex')))
    .join();
}

function timeOf({ tag, content }: DerValue): number {
  const text = content.toString('latin1');
  const century = tag === TAG.generalizedTime ? '' : text < '50' ? '20' : '19';
  const timeMs = Date.parse((century + text).replace(/^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)/, '$1-$2-$3T$4:$5:'));
  if (Number.isNaN(timeMs))
    throw new TypeError(`malformed revocation list: its nextUpdate field is not a valid time: got "${text}"`);
  return timeMs;
}
