import type { TlsOptions } from '../../../runtimes/host/tls/certificates.ts';

/** How a member protects its ports. Without a certificate or `insecure`, it listens only on loopback. */
export interface SecurityOptions extends TlsOptions {
  /**
   * Requires a certificate signed by `ca` on every connection (mutual TLS), even for probes and from clients that have a
   * password. Default: false, which requires one from members, and from clients while authentication is disabled.
   */
  readonly clientCertAuth?: boolean | undefined;
  /**
   * With TLS, gives clients without a certificate full access while authentication is disabled. A store without `ca`
   * needs this to get its first user. It has no effect once authentication is enabled. Default: false.
   */
  readonly allowAnonymous?: boolean | undefined;
  /** Allows a member without a certificate to listen on a non-loopback address. Default: false. */
  readonly insecure?: boolean | undefined;
  /**
   * Extra host names that a member accepts in the HTTP Host header when it serves its web page on loopback without TLS.
   * `localhost`, loopback addresses and the member's own address are always accepted. `'*'` accepts any name. Default:
   * none.
   */
  readonly allowedHosts?: readonly string[] | undefined;
}

/**
 * The warning for a member without TLS. The caller puts a subject in front, as in "the cluster runs without TLS: …".
 */
export const WITHOUT_TLS =
  "runs without TLS: nothing is encrypted, and anyone who can reach its ports can connect (see 'coterie certs --help')";
