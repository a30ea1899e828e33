/** Turns etcd's TLS flags into the settings of the client and peer listeners. */

import { CertificateError } from '../../runtimes/host/tls/certificates.ts';
import { Credentials } from '../../runtimes/host/tls/credentials.ts';
import type { TlsPolicy } from '../../runtimes/host/tls/policy.ts';
import type { ServerTls } from '../../runtimes/host/tls/tls.ts';
import { provideSelfSigned } from './auto-tls.ts';
import type { EtcdConfig } from './config.ts';
import { EtcdConfigError, EtcdMemberError } from './errors.ts';
import type { FlagValues } from './flag-values.ts';
import type { FlagName } from './flags.ts';
import { formatUrl } from './urls.ts';

const FLAGS = {
  client: {
    cert: 'cert-file',
    key: 'key-file',
    ca: 'trusted-ca-file',
    crl: 'client-crl-file',
    certAuth: 'client-cert-auth',
    auto: 'auto-tls',
    hostnames: 'client-cert-allowed-hostname',
  },
  peer: {
    cert: 'peer-cert-file',
    key: 'peer-key-file',
    ca: 'peer-trusted-ca-file',
    crl: 'peer-crl-file',
    certAuth: 'peer-client-cert-auth',
    auto: 'peer-auto-tls',
    hostnames: 'peer-cert-allowed-hostname',
  },
} as const;

const VERSIONS = { 'TLS1.2': 'TLSv1.2', 'TLS1.3': 'TLSv1.3' } as const;

/**
 * Cipher suites that etcd accepts but that have no effect here: the TLS 1.3 suites, and the suites that OpenSSL has
 * dropped.
 */
const NOT_SELECTABLE =
  /^TLS_(AES_128_GCM_SHA256|AES_256_GCM_SHA384|CHACHA20_POLY1305_SHA256|(ECDHE_(RSA|ECDSA)|RSA)_WITH_(RC4_128|3DES_EDE_CBC)_SHA)$/;

/** OpenSSL's names for the two halves of an IANA name, `TLS_<key exchange>_WITH_<cipher>`. */
const KEY_EXCHANGES = { ECDHE_ECDSA: 'ECDHE-ECDSA-', ECDHE_RSA: 'ECDHE-RSA-', RSA: '' };
const CIPHERS = {
  AES_128_GCM_SHA256: 'AES128-GCM-SHA256',
  AES_256_GCM_SHA384: 'AES256-GCM-SHA384',
  AES_128_CBC_SHA256: 'AES128-SHA256',
  AES_128_CBC_SHA: 'AES128-SHA',
  AES_256_CBC_SHA: 'AES256-SHA',
  CHACHA20_POLY1305: 'CHACHA20-POLY1305',
  CHACHA20_POLY1305_SHA256: 'CHACHA20-POLY1305',
};
const CIPHER_SUITES = new Map<string, string>(
  Object.entries(KEY_EXCHANGES).flatMap(([exchange, prefix]) =>
    Object.entries(CIPHERS)
      .filter(([cipher]) => exchange !== 'RSA' || !cipher.startsWith('CHACHA20'))
      .map(([cipher, name]) => [`TLS_${exchange}_WITH_${cipher}`, prefix + name] as const),
  ),
);

/**
 * Loads the certificates for one side's `https` listeners. Returns null if there are none.
 * @throws EtcdConfigError  if a flag is missing, or asks for something that cannot be enforced
 */
export async function loadTls(
  values: FlagValues,
  config: EtcdConfig,
  side: 'client' | 'peer',
): Promise<ServerTls | null> {
  const urls = side === 'peer' ? config.peerListeners : [...config.clientListeners, ...config.metricsListeners];
  const flags = FLAGS[side];
  const protocol = parseProtocolPolicy(values);
  const isSet = (flag: FlagName): boolean => values.boolean(flag) ?? values.text(flag) !== undefined;
  const secure = urls.find(({ scheme }) => scheme === 'https');
  const restrictions = [
    flags.certAuth,
    flags.crl,
    flags.hostnames,
    ...(side === 'peer' ? (['peer-cert-allowed-cn'] as const) : []),
  ].filter(isSet);
  const warnOfUnused = (cause: string, candidates: readonly FlagName[]): void => {
    const sources = candidates.filter(isSet).map((flag) => values.sourceOf(flag));
    if (sources.length > 0)
      values.warnings.push(`${cause}, so these have no effect, as in etcd: ${sources.join(', ')}`);
  };
  if (secure === undefined) {
    warnOfUnused(`no ${side} URL has https://`, [flags.cert, flags.key, flags.ca, flags.auto, ...restrictions]);
    return null;
  }
  const [cert, key, ca, crl] = [flags.cert, flags.key, flags.ca, flags.crl].map((flag) => values.text(flag));
  if (isSet(flags.auto) && cert === undefined && key === undefined) {
    const files = await provideSelfSigned(values, config, side);
    const source = values.sourceOf(flags.auto);
    values.warnings.push(`${source} uses the self-signed "${files.cert}": it encrypts, and anyone can connect`);
    warnOfUnused(`${source} verifies no certificates`, [flags.ca, ...restrictions]);
    const policy = { ...protocol, acceptsAnonymousPeers: true, acceptsAnyServer: true };
    const credentials = explainCertificates(side, () => new Credentials(files, policy));
    return { credentials, isMutual: false, allowsAnonymous: true };
  }
  if (cert === undefined || key === undefined) {
    const missing = [flags.cert, flags.key].filter((flag) => values.text(flag) === undefined);
    const remedy = `--${missing.join(' and --')} ('coterie certs' creates certificates)`;
    throw new EtcdConfigError(`${formatUrl(secure)} requires ${remedy}`);
  }
  warnOfUnused(`${values.sourceOf(flags.cert)} is set`, [flags.auto]);
  const [restriction] = restrictions;
  if (ca === undefined && restriction !== undefined)
    throw values.error(
      restriction,
      `requires --${flags.ca}: the system's authorities are not trusted to identify callers`,
    );
  if (side === 'peer') checkPeerFlags(values);
  const policy = {
    ...protocol,
    readsOnlyRevokedSerials: true,
    acceptsAnonymousPeers: ca === undefined,
    allowedHostnames: values.list(flags.hostnames),
    allowedCommonNames: side === 'peer' ? values.list('peer-cert-allowed-cn') : [],
  };
  const credentials = explainCertificates(side, () => new Credentials({ cert, key, ca, crl }, policy));
  // In etcd a trusted CA alone makes certificates mandatory, but only --client-cert-auth lets them name users.
  const authenticatesUsers = values.boolean(flags.certAuth) === true;
  return { credentials, isMutual: ca !== undefined, authenticatesUsers, allowsAnonymous: true };
}

/** Runs `work`, and adds etcd's flag names to a `CertificateError`, which uses those of `coterie serve`. */
export function explainCertificates<Result>(side: 'client' | 'peer', work: () => Result): Result {
  try {
    return work();
  } catch (error) {
    if (!(error instanceof CertificateError)) throw error;
    const { cert, key, ca, crl } = FLAGS[side];
    const flags = `cert is --${cert}, key is --${key}, ca is --${ca} and crl is --${crl}`;
    throw new EtcdMemberError(`${side} TLS: ${error.message} (${flags})`, { cause: error });
  }
}

function checkPeerFlags(values: FlagValues): void {
  if (values.text('peer-trusted-ca-file') === undefined)
    values.warnings.push(
      'without --peer-trusted-ca-file anyone can connect to the peer port, and the certificates of other members must be from a public authority, as in etcd',
    );
  for (const [flag, usual] of [
    ['peer-client-cert-file', 'peer-cert-file'],
    ['peer-client-key-file', 'peer-key-file'],
  ] as const) {
    if ((values.text(flag) ?? values.text(usual)) === values.text(usual)) continue;
    throw values.error(
      flag,
      'is not supported: give --peer-cert-file a certificate with both usages, serverAuth and clientAuth',
    );
  }
  if (values.list('peer-cert-allowed-cn').length > 0 && values.list('peer-cert-allowed-hostname').length > 0)
    throw values.error('peer-cert-allowed-cn', 'cannot be combined with --peer-cert-allowed-hostname');
}

function parseProtocolPolicy(values: FlagValues): TlsPolicy {
  const min = values.oneOf('tls-min-version', ['TLS1.2', 'TLS1.3']) ?? 'TLS1.2';
  const max = values.oneOf('tls-max-version', ['TLS1.2', 'TLS1.3']) ?? 'TLS1.3';
  if (min > max) throw values.error('tls-min-version', `must not be above --tls-max-version: got ${min} and ${max}`);
  const names = values.list('cipher-suites');
  if (min === 'TLS1.3' && names.length > 0)
    throw values.error('cipher-suites', 'cannot be set when only TLS 1.3 is enabled, whose cipher suites are fixed');
  const cipherSuites = names.flatMap((name) => {
    const suite = CIPHER_SUITES.get(name);
    if (suite !== undefined || NOT_SELECTABLE.test(name)) return suite ?? [];
    throw values.error('cipher-suites', `must list names such as TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256: got '${name}'`);
  });
  const excludesTls12 = names.length > 0 && cipherSuites.length === 0;
  if (excludesTls12 && max === 'TLS1.2')
    throw values.error('cipher-suites', 'has no supported cipher suite for TLS 1.2');
  return { minVersion: VERSIONS[excludesTls12 ? 'TLS1.3' : min], maxVersion: VERSIONS[max], cipherSuites };
}
