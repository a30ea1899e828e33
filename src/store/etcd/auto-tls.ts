/** Provides the self-signed certificates of `--auto-tls` and `--peer-auto-tls`, at the paths where etcd keeps them. */

import { join } from 'node:path';
import { errorMessage } from '../../kernel/realms.ts';
import { dataPath } from '../../runtimes/host/directory/data-path.ts';
import { makeDirectory } from '../../runtimes/host/disk.ts';
import { isWildcard, withoutRootDot } from '../../runtimes/host/net/endpoint.ts';
import { CertificateError, checkIdentity, readIdentity } from '../../runtimes/host/tls/certificates.ts';
import type { CertificateFiles } from '../admin/certificate-authority.ts';
import type { EtcdConfig } from './config.ts';
import { EtcdMemberError } from './errors.ts';
import type { FlagValues } from './flag-values.ts';

const DAYS_PER_YEAR = 365;
/** Maximum validity, so that the expiry date fits the four-digit years of X.509. */
const YEARS_MAX = 5_000;
const LOOPBACK_HOSTS = ['localhost', '127.0.0.1', '::1'];

/** Keeps an existing certificate, because clients may have pinned it. Replaces one that is expired or incomplete. */
export async function provideSelfSigned(
  values: FlagValues,
  config: EtcdConfig,
  side: 'client' | 'peer',
): Promise<CertificateFiles> {
  const directory = join(dataPath(config.directory).path, 'fixtures', side);
  const files = { cert: join(directory, 'cert.pem'), key: join(directory, 'key.pem') };
  const given = values.integer('self-signed-cert-validity');
  if (given === 0 && !values.isFromFile) throw values.error('self-signed-cert-validity', 'must be at least 1 year');
  if (isUsable(files)) return files;
  // Imported lazily, because the X.509 library is slow to load.
  const { createSelfSigned } = await import('../admin/certificate-authority.ts');
  try {
    await makeDirectory(directory);
    return await createSelfSigned(files, hostsOf(config, side), Math.min(given || 1, YEARS_MAX) * DAYS_PER_YEAR);
  } catch (cause) {
    throw new EtcdMemberError(`cannot create a ${side} certificate in "${directory}": ${errorMessage(cause)}`, {
      cause,
    });
  }
}

function isUsable(files: CertificateFiles): boolean {
  try {
    const identity = readIdentity(files);
    if (identity !== null) checkIdentity(identity, files);
    return identity !== null;
  } catch (error) {
    if (error instanceof CertificateError) return false;
    throw error;
  }
}

/**
 * Returns the hosts for the certificate. etcd includes only the listen hosts. Adding the advertised hosts lets a client
 * verify the member under any of its URLs.
 */
function hostsOf(config: EtcdConfig, side: 'client' | 'peer'): string[] {
  const urls =
    side === 'client'
      ? [...config.clientListeners, ...config.clientUrls, ...config.metricsListeners]
      : [...config.peerListeners, ...config.peerUrls];
  const hosts = urls.map(({ host }) => withoutRootDot(host).replace(/%.*/, ''));
  const isLocal = hosts.some((host) => isWildcard(host) || LOOPBACK_HOSTS.includes(host));
  return [...new Set([...hosts, ...(isLocal ? LOOPBACK_HOSTS : [])])];
}
