import { X509Certificate } from 'node:crypto';
import type { Identity, Trust } from './certificates.ts';
import type { TlsPolicy } from './policy.ts';
import { findListExpiryMs } from './revocation.ts';

/** Expiry times in milliseconds since the Unix epoch. Each is null if there is no such certificate. */
export interface Expiry {
  readonly certificateMs: number | null;
  readonly authorityMs: number | null;
  /** When an expired revocation list starts to reject certificates. */
  readonly revocationListMs: number | null;
}

const PEM_CERTIFICATE = /-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g;

/**
 * Returns when the certificate expires, and when the first authority in its chain does. If no authority in the bundle
 * has issued the certificate, the one that expires last represents the bundle.
 */
export function findExpiry(identity: Identity | null, trust: Trust | null, policy: TlsPolicy): Expiry {
  const parse = (block: string): X509Certificate => new X509Certificate(block);
  const endOf = ({ validToDate }: X509Certificate): number => validToDate.getTime();
  const [own, ...intermediates] = (identity?.cert.match(PEM_CERTIFICATE) ?? []).map(parse);
  // A renewed authority can be listed beside its old certificate, so prefer the one that lasts longest.
  const authorities = [...intermediates, ...(trust?.ca ?? []).map(parse)].sort((a, b) => endOf(b) - endOf(a));
  const chain = new Set<X509Certificate>();
  for (let link = own; link !== undefined;) {
    const issued = link;
    const issuer = authorities.find((each) => issued.checkIssued(each) && issued.verify(each.publicKey));
    if (issuer === undefined || chain.has(issuer)) break;
    chain.add(issuer);
    link = issuer;
  }
  const relevant = chain.size > 0 ? [...chain] : authorities.slice(0, 1);
  return {
    certificateMs: own === undefined ? null : endOf(own),
    authorityMs: relevant.length === 0 ? null : Math.min(...relevant.map(endOf)),
    revocationListMs: policy.readsOnlyRevokedSerials ? null : findListExpiryMs(authorities, trust?.crl ?? []),
  };
}
