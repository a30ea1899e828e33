import { lookup } from 'node:dns/promises';
import { CertificateError, type TlsOptions } from '../../runtimes/host/certificates.ts';
import { Credentials } from '../../runtimes/host/credentials.ts';
import { type Endpoint, formatEndpoint } from '../../runtimes/host/endpoint.ts';
import type { ServerTls } from '../../runtimes/host/tls.ts';

export interface SecurityOptions extends TlsOptions {
  /** Clients, too, must show a certificate that `ca` has signed. Members always must. */
  readonly clientCertAuth?: boolean | undefined;
  /** A member without a certificate may listen beyond loopback. */
  readonly insecure?: boolean | undefined;
}

/** Says how a member guards its ports. With neither option, it keeps to loopback. */
export interface Security {
  readonly tls?: ServerTls | undefined;
  readonly insecure?: boolean | undefined;
}

export const WITHOUT_TLS =
  "runs without TLS: nothing is encrypted, and its ports are open to whoever reaches them (see 'coterie certs --help')";

class InsecureError extends Error {
  readonly code = 'insecure';
}

/** @throws CertificateError */
export function securityOf(options: SecurityOptions): Security {
  const { cert, key, ca, crl, clientCertAuth = false, insecure } = options;
  if ((cert ?? key ?? ca ?? crl) === undefined && !clientCertAuth) return { insecure };
  if (cert === undefined) throw new CertificateError('a member with TLS needs a certificate: give cert and key');
  if (clientCertAuth && ca === undefined)
    throw new CertificateError("clients' certificates are judged by their authority: give ca, too");
  return { tls: { credentials: new Credentials(options), isMutual: clientCertAuth } };
}

/** Throws if a member may not listen there. */
export async function checkExposure({ tls, insecure }: Security, at: Endpoint): Promise<void> {
  if (tls !== undefined || insecure === true) return;
  const found = await lookup(at.host, { all: true }).catch(() => []); // listening fails then, and says why
  if (found.every(({ address }) => /^(::ffff:)?127\.|^[0:]+:0*1$/i.test(address))) return;
  throw new InsecureError(
    `a member without TLS listens only on loopback, not at ${formatEndpoint(at)}: give it --cert, --key and --ca ` +
      "('coterie certs' makes them), or --insecure on a network that you trust; open() has options of the same names",
  );
}

/** Throws if a member may not listen there for the others, or they would refuse it at the address where they find it. */
export async function checkPeerPort(security: Security, listen: Endpoint, found: Endpoint = listen): Promise<void> {
  await checkExposure(security, listen);
  security.tls?.credentials.requireMember(found.host);
}
