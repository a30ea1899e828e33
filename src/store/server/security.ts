import { lookup } from 'node:dns/promises';
import { type Endpoint, formatEndpoint, isLoopback } from '../../runtimes/host/net/endpoint.ts';
import { CertificateError } from '../../runtimes/host/tls/certificates.ts';
import { Credentials } from '../../runtimes/host/tls/credentials.ts';
import type { ServerTls } from '../../runtimes/host/tls/tls.ts';
import { acceptAnyHost, type HostCheck, hostCheck, onlyForWebPages } from '../api/security/host-check.ts';
import type { SecurityOptions } from '../api/security/options.ts';

/** How a member protects its ports. Without `tls` or `insecure`, it may listen only on loopback. */
export interface Security {
  readonly tls?: ServerTls | undefined;
  readonly insecure?: boolean | undefined;
  readonly allowedHosts?: readonly string[] | undefined;
}

export const ALLOWED_HOSTS_SETTING =
  '--allowed-hosts NAME (COTERIE_ALLOWED_HOSTS, "allowed-hosts" in the config file, or allowedHosts for open())';

class InsecureError extends Error {
  readonly code = 'insecure';
}

/**
 * Validates the options and loads the certificates that they name.
 * @throws CertificateError  if a file is missing, unreadable or does not match the others
 */
export function loadSecurity(options: SecurityOptions): Security {
  const { cert, key, ca, crl, clientCertAuth = false, allowAnonymous = false, insecure, allowedHosts } = options;
  if ((cert ?? key ?? ca ?? crl) === undefined && !clientCertAuth) return { insecure, allowedHosts };
  if (cert === undefined)
    throw new CertificateError(
      'TLS options were given without a certificate: also set the "cert" and "key" options (--cert and --key)',
    );
  if (clientCertAuth && ca === undefined)
    throw new CertificateError(
      'client certificate authentication needs a CA certificate: also set the "ca" option (--ca)',
    );
  if (clientCertAuth && allowAnonymous)
    throw new CertificateError(
      '"clientCertAuth" (--client-cert-auth) refuses the clients that "allowAnonymous" (--allow-anonymous) admits: set only one of them',
    );
  return { tls: { credentials: new Credentials(options), isMutual: clientCertAuth, allowsAnonymous: allowAnonymous } };
}

/** Throws if listening at this address would expose the member to the network without TLS or `insecure`. */
export async function checkExposure({ tls, insecure }: Security, at: Endpoint): Promise<void> {
  if (tls !== undefined || insecure === true || (await isOnlyLoopback(at.host))) return;
  throw new InsecureError(
    `cannot listen at ${formatEndpoint(at)}: without TLS, a member may listen only on loopback. Give --cert, --key and --ca ` +
      "('coterie certs' creates them), or --insecure on a trusted network; open() has options of the same names",
  );
}

async function isOnlyLoopback(host: string): Promise<boolean> {
  const found = await lookup(host, { all: true }).catch(() => []); // if the lookup fails, `listen` fails later with a better error
  return found.every(({ address }) => isLoopback(address));
}

/**
 * Returns the check of the HTTP `Host` header, a defense against DNS rebinding, for a member that listens for clients
 * at `listenHost`. With TLS the browser verifies the host name itself. Beyond loopback the member cannot know all the
 * names that lead to it, so there it checks only the requests that web pages send to the JSON gateway.
 * @param advertised  the `host:port` that clients are given, if known
 */
export async function hostCheckFor(
  { tls, allowedHosts = [] }: Security,
  listenHost: string,
  advertised: string = listenHost,
): Promise<HostCheck> {
  if (tls !== undefined) return acceptAnyHost;
  const check = hostCheck([listenHost, advertised, ...allowedHosts], ALLOWED_HOSTS_SETTING);
  return (await isOnlyLoopback(listenHost)) ? check : onlyForWebPages(check);
}

/**
 * Throws if the member must not listen for peers at `listen`, or if its certificate is not valid for the advertised
 * address.
 */
export async function checkPeerPort(
  security: Security,
  listen: Endpoint,
  advertised: Endpoint = listen,
): Promise<void> {
  await checkExposure(security, listen);
  security.tls?.credentials.requireMember(advertised.host);
}
