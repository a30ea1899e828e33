import { flagWords, shellWord } from '../../runtimes/host/shell/words.ts';
import type { TlsOptions } from '../../runtimes/host/tls/certificates.ts';
import { loadSecurity, type Security } from '../../store/server/security.ts';
import type { Arguments } from '../arguments.ts';
import { type Flag, UsageError } from '../command.ts';
import { ALLOWED_HOSTS_FLAG, parseAllowedHosts } from './allowed-hosts.ts';

export const TLS_FLAGS: Readonly<Record<keyof TlsOptions, Flag>> = {
  ca: { value: 'FILE', help: 'Enable TLS and trust certificates signed by this CA' },
  cert: { value: 'FILE', help: 'TLS certificate to present' },
  key: { value: 'FILE', help: 'Private key for --cert' },
  crl: { value: 'FILE', help: 'Reject certificates in this revocation list' },
};

/** Security flags of `serve` and `up`. */
export const SECURITY_FLAGS: Readonly<Record<string, Flag>> = {
  ...TLS_FLAGS,
  'client-cert-auth': { help: 'Require a certificate signed by --ca even from clients that have a password' },
  'allow-anonymous': { help: 'With TLS, serve clients without a certificate while authentication is disabled' },
  insecure: { help: 'Allow listening on non-loopback addresses without TLS' },
  ...ALLOWED_HOSTS_FLAG,
};

export function parseTlsOptions(given: Arguments): TlsOptions {
  return { ca: given.text('ca'), cert: given.text('cert'), key: given.text('key'), crl: given.text('crl') };
}

export function readSecurity(given: Arguments): Security {
  if (given.has('cert') && given.has('request-reply') && !given.has('request-reply-key')) {
    throw new UsageError(
      '--request-reply uses UDP, which TLS does not protect: add --request-reply-key FILE to authenticate its datagrams with a shared secret',
    );
  }
  return loadSecurity({
    ...parseTlsOptions(given),
    clientCertAuth: given.has('client-cert-auth'),
    allowAnonymous: given.has('allow-anonymous'),
    insecure: given.has('insecure'),
    allowedHosts: parseAllowedHosts(given),
  });
}

/** Returns the flags that give another member the same security settings, without the `omitted` ones. */
export function securityWords(given: Arguments, omitted: readonly string[] = []): string[] {
  const flags = Object.keys(SECURITY_FLAGS).filter((flag) => !omitted.includes(flag));
  return wordsOf(given, flags);
}

/**
 * Returns the shell-quoted TLS flags that a client on this machine needs to reach a member. `given` holds the flags
 * with which that member was started.
 */
export function clientWords(given: Arguments): string[] {
  const trust = given.text('ca') ?? given.text('cert');
  const own = given.has('ca') && !given.has('allow-anonymous') ? wordsOf(given, ['cert', 'key']) : [];
  return trust === undefined ? [] : [...flagWords('ca', trust), ...own].map(shellWord);
}

function wordsOf(given: Arguments, flags: readonly string[]): string[] {
  const words = flags.filter((flag) => given.has(flag)).flatMap((flag) => flagWords(flag, given.text(flag) ?? ''));
  return words.filter((word) => word !== '');
}
