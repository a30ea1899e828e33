import { X509Certificate } from 'node:crypto';
import type { SecureContextOptions } from 'node:tls';
import { isForHost } from './certificates.ts';

export type TlsVersion = 'TLSv1.2' | 'TLSv1.3';

/** How TLS connections are restricted, and how certificates are verified. An empty list allows anything. */
export interface TlsPolicy {
  /** Oldest allowed TLS version. Default: TLS 1.2. */
  readonly minVersion?: TlsVersion | undefined;
  /** Newest allowed TLS version. Default: the newest supported. */
  readonly maxVersion?: TlsVersion | undefined;
  /** OpenSSL's names of the cipher suites for TLS 1.2. Those of TLS 1.3 are not configurable. */
  readonly cipherSuites?: readonly string[];
  /** The other side's certificate must have one of these common names. */
  readonly allowedCommonNames?: readonly string[];
  /** The other side's certificate must be valid for one of these hosts. */
  readonly allowedHostnames?: readonly string[];
  /**
   * Reads only the serial numbers of revocation lists, as etcd does. A list then never expires, and an authority needs
   * none. Default: false.
   */
  readonly readsOnlyRevokedSerials?: boolean;
  /** Members that connect to this one need no certificate. Default: false. */
  readonly acceptsAnonymousPeers?: boolean;
  /** Connects to a server whatever its certificate, so TLS only encrypts. Default: false. */
  readonly acceptsAnyServer?: boolean;
}

const TLS_1_3_SUITES = ['TLS_AES_256_GCM_SHA384', 'TLS_CHACHA20_POLY1305_SHA256', 'TLS_AES_128_GCM_SHA256'];

export function protocolSettings(policy: TlsPolicy): SecureContextOptions {
  const { minVersion = 'TLSv1.2', maxVersion, cipherSuites = [] } = policy;
  return {
    minVersion,
    ...(maxVersion !== undefined && { maxVersion }),
    ...(cipherSuites.length > 0 && { ciphers: [...TLS_1_3_SUITES, ...cipherSuites].join(':') }),
  };
}

/**
 * Returns why the policy does not allow a certificate, or null if it does. The reason follows "its certificate".
 * @param der  the other side's certificate, or undefined if it presented none
 */
export function checkAllowed(der: Buffer | undefined, policy: TlsPolicy): string | null {
  const { allowedCommonNames: names = [], allowedHostnames: hosts = [] } = policy;
  if (names.length === 0 && hosts.length === 0) return null;
  if (der === undefined) return 'is missing';
  const certificate = new X509Certificate(der);
  const name: unknown = certificate.toLegacyObject().subject?.CN;
  if (names.length > 0 && !names.some((allowed) => allowed === name))
    return `has the common name ${JSON.stringify(name ?? '')}, which is not among the allowed ones`;
  if (hosts.length > 0 && !hosts.some((host) => isForHost(certificate, host)))
    return `is for ${certificate.subjectAltName ?? 'no host'}, which is not among the allowed host names`;
  return null;
}
