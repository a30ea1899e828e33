/** Reads `--auth-token`. Coterie always issues its own tokens, which are replicated, so JWT only sets their lifetime. */

import { quoteUnlessKey } from '../../kernel/text/key-material.ts';
import type { FlagValues } from './flag-values.ts';
import { parseGoDuration } from './go-values.ts';

const JWT_TTL_DEFAULT = '5m';

/** Returns how long a token is valid after the login, or null for simple tokens, which each use renews. */
export function parseJwtTtlMs(values: FlagValues): number | null {
  const [type, ...items] = (values.text('auth-token') ?? 'simple').split(',').map((item) => item.trim());
  if (type !== 'simple' && type !== 'jwt')
    throw values.error('auth-token', `must start with simple or jwt: got '${type}'`);
  const options = new Map<string, string>();
  for (const item of items) {
    const [, name, value] = /^([^=]*)=([^=]*)$/.exec(item) ?? [];
    if (name === undefined || value === undefined)
      throw values.error(
        'auth-token',
        `must have options of the form NAME=VALUE, such as ttl=10m: got ${quoteUnlessKey(item)}`,
      );
    if (options.has(name)) throw values.error('auth-token', `has the option ${name} twice`);
    options.set(name, value);
  }
  if (type === 'simple') return null;
  const ttl = options.get('ttl') || JWT_TTL_DEFAULT;
  const ttlMs = parseGoDuration(ttl);
  if (ttlMs === null || ttlMs <= 0)
    throw values.error('auth-token', `must have a positive ttl with a unit, such as ttl=10m: got '${ttl}'`);
  values.warnings.push(
    `${values.sourceOf('auth-token')} asks for JWT: issuing Coterie's own tokens instead, which every member accepts for ${ttl} after a login. The signing keys are not used`,
  );
  return Math.ceil(ttlMs);
}
