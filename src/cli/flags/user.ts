import { flagWords, shellLine } from '../../runtimes/host/shell/words.ts';
import type { ConnectOptions } from '../../store/client/connection.ts';
import type { Arguments } from '../arguments.ts';
import { type Flag, UsageError } from '../command.ts';
import type { Terminal } from '../terminal.ts';
import { DAY_MS, SECOND_MS } from '../values/duration.ts';

export const USER_FLAG: Readonly<Record<string, Flag>> = {
  user: {
    value: 'NAME[:PASSWORD]',
    help: 'User to authenticate as; the password may also come from $COTERIE_PASSWORD',
  },
};

export const SERVE_USER_FLAGS: Readonly<Record<string, Flag>> = {
  user: { value: 'NAME[:PASSWORD]', help: 'User with the root role, for --join when authentication is enabled' },
  'token-ttl': { value: 'TIME', help: 'Time after its last use at which an auth token expires (default: 300s)' },
};

export function parseTokenTtlMs(given: Arguments): number | undefined {
  return given.duration('token-ttl', { bareMs: SECOND_MS, minMs: SECOND_MS, maxMs: 365 * DAY_MS });
}

export function parseCredentials(given: Arguments, env: Terminal['env']): Pick<ConnectOptions, 'user' | 'password'> {
  const typed = given.text('user') ?? env.COTERIE_USER;
  if (!typed) return {};
  const [user = '', ...rest] = typed.split(':');
  if (user === '') throw new UsageError('the name in --user must not be empty');
  const password = rest.length > 0 ? rest.join(':') : env.COTERIE_PASSWORD;
  if (password !== undefined) return { user, password };
  throw new UsageError(
    `the user '${user}' needs a password: set COTERIE_PASSWORD, or write ${shellLine(flagWords('user', `${user}:PASSWORD`))}`,
  );
}
