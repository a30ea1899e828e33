import { createPrivateKey, X509Certificate } from 'node:crypto';
import { closeSync, existsSync, openSync, readSync } from 'node:fs';
import { isIP } from 'node:net';
import { brandErrors } from '../../../kernel/error-brand.ts';
import { errorMessage } from '../../../kernel/realms.ts';
import { KEY_NOT_SHOWN, looksLikeKey } from '../../../kernel/text/key-material.ts';
import { absolutePath, workingDirectory } from '../given-path.ts';
import { withoutRootDot } from '../net/endpoint.ts';

/** TLS settings. Each is either PEM content or the path of a PEM file, which is reloaded when it changes. */
export interface TlsOptions {
  /** Trusted certificate authorities, root or intermediate. Default for a client: the authorities that Node trusts. */
  readonly ca?: string | Uint8Array | undefined;
  /** This side's certificate, followed by any intermediate certificates. */
  readonly cert?: string | Uint8Array | undefined;
  /** The certificate's private key, without a passphrase. */
  readonly key?: string | Uint8Array | undefined;
  /** Certificate revocation lists. If set, there must be a list for every authority. */
  readonly crl?: string | Uint8Array | undefined;
}

/** TLS settings that are loaded some time after they were given, or in another thread. */
export interface GivenTlsOptions extends TlsOptions {
  /** The working directory at the time when the paths were given. Default: the current one. */
  readonly workingDirectory?: string | undefined;
}

/** A configured certificate, key or revocation list is unusable. The message says which one and why. */
export class CertificateError extends Error {
  override readonly name = 'CertificateError';
  readonly code = 'badCertificate';
}
brandErrors(CertificateError);

/** This side's certificate chain and private key, as PEM. */
export interface Identity {
  readonly cert: string;
  readonly key: string;
}

/** The authorities and revocation lists that verify the other side, with one PEM block per element. */
export interface Trust {
  readonly ca: string[];
  readonly crl: string[];
}

/** OIDs of the extended key usages in RFC 5280, 4.2.1.12. */
export const USAGE = { serverAuth: '1.3.6.1.5.5.7.3.1', clientAuth: '1.3.6.1.5.5.7.3.2' } as const;

const LABELS = { ca: 'CERTIFICATE', cert: 'CERTIFICATE', key: 'PRIVATE KEY', crl: 'X509 CRL' } as const;

/**
 * Reads the certificate and private key. Returns null if neither is set.
 *
 * @param base  the directory against which relative paths are resolved
 */
export function readIdentity(options: TlsOptions, base: string = workingDirectory()): Identity | null {
  const [cert, key] = [readBlocks(options, 'cert', base).join('\n'), readBlocks(options, 'key', base).join('\n')];
  if (cert === '' && key === '') return null;
  if (cert === '' || key === '')
    throw new CertificateError('the TLS options cert and key must be set together, but only one of them is set');
  return { cert, key };
}

/**
 * Reads the authorities and revocation lists. Returns null if `ca` is not set.
 *
 * @param base  the directory against which relative paths are resolved
 */
export function readTrust(options: TlsOptions, base: string): Trust | null {
  const [ca, crl] = [readBlocks(options, 'ca', base), readBlocks(options, 'crl', base)];
  if (ca.length === 0 && crl.length > 0)
    throw new CertificateError('crl requires ca: set ca to the authority that signed the revocation list');
  return ca.length === 0 ? null : { ca, crl };
}

export function checkIdentity({ cert, key }: Identity, options: TlsOptions): void {
  const own = parsing(options, 'cert', () => new X509Certificate(cert));
  if (key.includes('ENCRYPTED'))
    throw unusable(options, 'key', 'has a passphrase, which is not supported: use an unencrypted key');
  if (!own.checkPrivateKey(parsing(options, 'key', () => createPrivateKey(key))))
    throw unusable(
      options,
      'key',
      `is not the key of ${describe(options, 'cert')}: use a matching certificate and key`,
    );
  if (own.validToDate.getTime() < Date.now()) throw unusable(options, 'cert', `expired on ${own.validTo}: renew it`);
  if (own.validFromDate.getTime() > Date.now())
    throw unusable(options, 'cert', `is not valid before ${own.validFrom}: check this machine's clock`);
}

/**
 * Checks that other members would accept this certificate from a member at one of `hosts`.
 * @throws CertificateError
 */
export function checkMember(
  { cert }: Identity,
  trust: Trust | null,
  hosts: readonly string[],
  options: TlsOptions,
): void {
  if (trust === null)
    throw new CertificateError(
      'the TLS option ca is not set: a member needs ca to verify the certificates of the other members',
    );
  const own = new X509Certificate(cert);
  const problem = checkMemberCertificate(own, hosts);
  if (problem !== null)
    throw unusable(options, 'cert', `${problem}: create a member certificate with 'coterie certs NAME=HOST'`);
  if (!allows(own, USAGE.clientAuth))
    throw unusable(options, 'cert', 'lacks the usage clientAuth, which a member needs to connect to other members');
  const chain = blocksOf(cert, LABELS.cert).map((block) => new X509Certificate(block));
  const authorities = authoritiesOf(trust, options);
  if (!chain.some((link) => authorities.some(({ publicKey }) => link.verify(publicKey))))
    throw unusable(
      options,
      'cert',
      `is not signed by any authority in ${describe(options, 'ca')}: add its issuer there`,
    );
}

/**
 * Returns why a certificate does not identify a member, or null if it does. Whichever side dials, a member needs a
 * server certificate for its own host. The common name is ignored, because it is a user name and a user could be named
 * like a host.
 * @param hosts  the member's hosts, of which one must match. If empty, the host is not checked
 */
export function checkMemberCertificate(certificate: X509Certificate, hosts: readonly string[]): string | null {
  const { subjectAltName } = certificate;
  if (!allows(certificate, USAGE.serverAuth) || subjectAltName === undefined)
    return 'is a client certificate, not a member certificate';
  const isNamed = hosts.length === 0 || hosts.some((host) => isForHost(certificate, host));
  return isNamed ? null : `is for ${subjectAltName}, not for ${hosts[0]}`;
}

/** Returns whether a host name or IP address is among the certificate's subject alternative names. */
export function isForHost(certificate: X509Certificate, host: string): boolean {
  return (
    (isIP(host) === 0
      ? certificate.checkHost(withoutRootDot(host), { subject: 'never' })
      : certificate.checkIP(host)) !== undefined
  );
}

export function authoritiesOf({ ca }: Trust, options: TlsOptions): X509Certificate[] {
  return parsing(options, 'ca', () => ca.map((block) => new X509Certificate(block)));
}

/** Runs `parse`, and converts its error to a `CertificateError` that names the file. */
export function parsing<T>(options: TlsOptions, which: keyof TlsOptions, parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    // Do not pass on the file system's error, which would quote the value, and so reveal the key.
    if (isEncodedKey(options[which])) {
      const remedy = 'if it is in base64 or another encoding, decode it to PEM first';
      throw unusable(options, which, `is neither PEM nor the path of a readable file: ${remedy}`);
    }
    throw unusable(options, which, `cannot be read: ${errorMessage(error)}`);
  }
}

function allows({ keyUsage }: X509Certificate, usage: string): boolean {
  return keyUsage === undefined || keyUsage.includes(usage);
}

/** Maximum size of a PEM file. The largest are revocation lists. */
const PEM_BYTES_MAX = 64 * 2 ** 20;
const READ_BYTES = 64 * 2 ** 10;

/** Reads a PEM file in chunks up to the size limit, because a pipe or a device has no size to check first. */
function readPemFile(path: string): Buffer {
  const descriptor = openSync(path, 'r');
  try {
    const chunks: Buffer[] = [];
    for (let total = 0; total <= PEM_BYTES_MAX;) {
      const chunk = Buffer.allocUnsafe(READ_BYTES);
      const bytes = readSync(descriptor, chunk);
      if (bytes === 0) return Buffer.concat(chunks);
      chunks.push(chunk.subarray(0, bytes));
      total += bytes;
    }
    throw new RangeError(`the PEM file is larger than the limit of ${PEM_BYTES_MAX} bytes`);
  } finally {
    closeSync(descriptor);
  }
}

/** Returns a PEM file or value with one character for each byte. PEM is ASCII, and what surrounds a block is ignored. */
export function readPem(given: string | Uint8Array): string {
  return readBytes(given).toString('latin1');
}

function readBytes(given: string | Uint8Array): Buffer {
  return isPath(given) ? readPemFile(given) : Buffer.from(given);
}

/** Reads revocation lists as PEM. A single list may also be in DER, which is the only encoding that etcd 3.6 reads. */
function readRevocationLists(given: string | Uint8Array): string {
  const bytes = readBytes(given);
  // DER starts with a SEQUENCE tag and a length in the long form, which no text does.
  const isDer = bytes[0] === 0x30 && (bytes[1] ?? 0) > 0x80 && (bytes[1] ?? 0) <= 0x84;
  if (!isDer) return bytes.toString('latin1');
  const lines = bytes.toString('base64').match(/.{1,64}/g) ?? [];
  return [`-----BEGIN ${LABELS.crl}-----`, ...lines, `-----END ${LABELS.crl}-----`].join('\n');
}

function readBlocks(options: TlsOptions, which: keyof TlsOptions, base: string): string[] {
  const given = options[which];
  if (given === undefined) return [];
  const source = isPath(given) ? absolutePath(given, base) : given;
  const text = parsing(options, which, () => (which === 'crl' ? readRevocationLists(source) : readPem(source)));
  // OpenSSL would silently accept the first half of a bundle that is still being written.
  if (blocksOf(text, '').length < text.split('-----BEGIN').length - 1)
    throw unusable(options, which, 'is truncated: a PEM block has no END line');
  const blocks = blocksOf(text, LABELS[which]);
  if (blocks.length === 0)
    throw unusable(
      options,
      which,
      `has no "BEGIN ${LABELS[which]}": it must be in PEM format, saved as ASCII or UTF-8`,
    );
  return blocks;
}

function blocksOf(text: string, label: string): string[] {
  return text.match(new RegExp(`-----BEGIN ([\\w ]*${label})-----.*?-----END \\1-----`, 'gs')) ?? [];
}

function isPath(given: TlsOptions['ca']): given is string {
  return typeof given === 'string' && !given.includes('-----BEGIN');
}

function isEncodedKey(given: TlsOptions['ca']): boolean {
  return isPath(given) && looksLikeKey(given) && !existsSync(given);
}

/**
 * Names an option for an error message, with its path if it has one. Inline PEM is omitted, because it may be a private
 * key.
 */
function describe(options: TlsOptions, which: keyof TlsOptions): string {
  if (isEncodedKey(options[which])) return `${which} ${KEY_NOT_SHOWN}`;
  return isPath(options[which]) ? `${which} "${options[which]}"` : which;
}

function unusable(options: TlsOptions, which: keyof TlsOptions, why: string): CertificateError {
  return new CertificateError(`${describe(options, which)} ${why}`);
}
