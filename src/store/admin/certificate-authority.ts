import 'reflect-metadata';
import { createPrivateKey, KeyObject, randomBytes, subtle, type webcrypto } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { join } from 'node:path';
import * as x509 from '@peculiar/x509';
import { rename } from '../../runtimes/host/rename.ts';
import { checkIdentity, parsing, readIdentity, readPem, USAGE } from '../../runtimes/host/tls/certificates.ts';
import { AdminError } from './errors.ts';

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const DAY_MS = 86_400_000;
const AUTHORITY_DAYS = 3_650;

/** Paths of a certificate and its private key. */
export interface CertificateFiles {
  readonly cert: string;
  readonly key: string;
}

/** A development certificate authority, stored in one directory with the certificates that it has issued. */
export class CertificateAuthority {
  readonly ca: string;
  readonly crl: string;
  readonly #directory: string;
  readonly #certificate: x509.X509Certificate;
  readonly #signingKey: webcrypto.CryptoKey;

  private constructor(directory: string, certificate: x509.X509Certificate, signingKey: webcrypto.CryptoKey) {
    this.ca = pairOf(directory, 'ca').cert;
    this.crl = join(directory, 'crl.pem');
    this.#directory = directory;
    this.#certificate = certificate;
    this.#signingKey = signingKey;
  }

  /** Opens the CA in `directory`, creating it if there is none. */
  static async open(directory: string): Promise<CertificateAuthority> {
    const pair = pairOf(directory, 'ca');
    await mkdir(directory, { recursive: true });
    if (!existsSync(pair.cert) && !existsSync(pair.key)) await createAuthority(pair);
    const identity = readIdentity(pair) ?? { cert: '', key: '' };
    checkIdentity(identity, pair);
    const der = createPrivateKey(identity.key).export({ type: 'pkcs8', format: 'der' });
    const key = await subtle.importKey('pkcs8', der, ALGORITHM, false, ['sign']).catch((cause) => {
      throw new AdminError(
        `"${pair.key}" is not an ECDSA P-256 key, which the development CA requires: choose another directory for the CA`,
        { cause },
      );
    });
    const authority = new CertificateAuthority(directory, new x509.X509Certificate(identity.cert), key);
    if (!existsSync(authority.crl)) await authority.#writeCrl([]);
    return authority;
  }

  /**
   * Issues a certificate with the common name `name`, valid for `days`, and saves it with its key in the CA's
   * directory.
   * @param hosts  host names and IP addresses of a member; empty for a client certificate
   */
  async issue(name: string, hosts: readonly string[], days: number): Promise<CertificateFiles> {
    const { publicKey, privateKey } = await newKeys();
    const names = hosts.map(alternativeName);
    const certificate = await x509.X509CertificateGenerator.create({
      ...{ subject: `CN=${name}`, publicKey, ...validity(days), ...this.#signing() },
      extensions: [
        new x509.BasicConstraintsExtension(false, undefined, true),
        new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
        new x509.ExtendedKeyUsageExtension(names.length === 0 ? [USAGE.clientAuth] : Object.values(USAGE)),
        await x509.AuthorityKeyIdentifierExtension.create(this.#certificate.publicKey),
        ...(names.length === 0 ? [] : [new x509.SubjectAlternativeNameExtension(names)]),
      ],
    });
    return save(pairOf(this.#directory, name), certificate, privateKey);
  }

  async revoke(cert: string): Promise<void> {
    const { issuer, serialNumber } = parsing({ cert }, 'cert', () => new x509.X509Certificate(readPem(cert)));
    if (issuer !== this.#certificate.subject)
      throw new AdminError(`cannot revoke the certificate "${cert}": it was not signed by the CA "${this.ca}"`);
    const { entries } = new x509.X509Crl(readPem(this.crl));
    await this.#writeCrl([...new Set([...entries.map((entry) => entry.serialNumber), serialNumber])]);
  }

  async #writeCrl(serialNumbers: readonly string[]): Promise<void> {
    const { rawData } = await x509.X509CrlGenerator.create({
      ...{ thisUpdate: validity(0).notBefore, nextUpdate: this.#certificate.notAfter, ...this.#signing() },
      entries: serialNumbers.map((serialNumber) => ({ serialNumber })),
    });
    await replace(this.crl, x509.PemConverter.encode(rawData, 'X509 CRL'), 0o644);
  }

  #signing() {
    return { issuer: this.#certificate.subject, signingKey: this.#signingKey, signingAlgorithm: ALGORITHM };
  }
}

/** Creates a server certificate for `hosts` that no authority has signed, and saves it with its key. */
export async function createSelfSigned(
  pair: CertificateFiles,
  hosts: readonly string[],
  days: number,
): Promise<CertificateFiles> {
  const keys = await newKeys();
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    // The name is unique, so that a client can trust the certificates of several members at once.
    name: `O=Coterie self-signed ${randomBytes(4).toString('hex')}`,
    ...{ keys, signingAlgorithm: ALGORITHM, ...validity(days) },
    extensions: [
      new x509.BasicConstraintsExtension(false, undefined, true),
      new x509.ExtendedKeyUsageExtension([USAGE.serverAuth]),
      new x509.SubjectAlternativeNameExtension(hosts.map(alternativeName)),
    ],
  });
  return save(pair, certificate, keys.privateKey);
}

function alternativeName(value: string): x509.JsonGeneralName {
  return { type: isIP(value) === 0 ? 'dns' : 'ip', value };
}

async function createAuthority(pair: CertificateFiles): Promise<void> {
  const keys = await newKeys();
  const certificate = await x509.X509CertificateGenerator.createSelfSigned({
    // The name is unique, so that the revocation lists of an old and a new CA can be told apart during rotation.
    name: `CN=Coterie development authority ${randomBytes(4).toString('hex')}`,
    ...{ keys, signingAlgorithm: ALGORITHM, ...validity(AUTHORITY_DAYS) },
    extensions: [
      new x509.BasicConstraintsExtension(true, 0, true),
      new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
    ],
  });
  await save(pair, certificate, keys.privateKey);
}

function newKeys(): Promise<webcrypto.CryptoKeyPair> {
  return subtle.generateKey(ALGORITHM, true, ['sign', 'verify']);
}

/** Validity starts one day in the past, to allow for clock skew. */
function validity(days: number): { readonly notBefore: Date; readonly notAfter: Date } {
  return { notBefore: new Date(Date.now() - DAY_MS), notAfter: new Date(Date.now() + days * DAY_MS) };
}

function pairOf(directory: string, name: string): CertificateFiles {
  return { cert: join(directory, `${name}.pem`), key: join(directory, `${name}.key`) };
}

async function save(
  pair: CertificateFiles,
  certificate: x509.X509Certificate,
  key: webcrypto.CryptoKey,
): Promise<CertificateFiles> {
  await replace(pair.key, KeyObject.from(key).export({ type: 'pkcs8', format: 'pem' }).toString(), 0o600);
  await replace(pair.cert, certificate.toString('pem'), 0o644);
  return pair;
}

/** Replaces a file atomically, because a running member may reload it at any time. */
async function replace(path: string, pem: string, mode: number): Promise<void> {
  await writeFile(`${path}.new`, `${pem.trimEnd()}\n`, { mode });
  await rename(`${path}.new`, path);
}
