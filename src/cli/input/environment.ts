import type { Terminal } from '../terminal.ts';

/** In these variables, a carriage return may be part of an existing directory's name or of a user's password. */
const DIRECTORIES = ['COTERIE_DATA', 'ETCD_DATA_DIR'];
const SECRETS = ['COTERIE_USER', 'COTERIE_PASSWORD'];

/**
 * Removes the carriage return that a shell leaves on each value of an environment file with CRLF line ends. The data
 * directory keeps it, and is checked by `runtimes/host/directory/look-alike.ts`.
 */
export function withoutCarriageReturns({ env, warn }: Terminal): Terminal['env'] {
  const kept = [...DIRECTORIES, ...SECRETS, ...(env['ETCD_DATA_DIR'] ? [] : ['ETCD_NAME'])]; // the default is NAME.etcd
  const isAffected = (name: string): boolean => /^(COTERIE|ETCD)_/.test(name) && env[name]?.endsWith('\r') === true;
  for (const name of SECRETS.filter(isAffected))
    warn(`coterie: warning: $${name} ends in a carriage return: save its file with LF line ends`);
  const names = Object.keys(env).filter((name) => isAffected(name) && !kept.includes(name));
  if (names.length === 0) return env;
  return { ...env, ...Object.fromEntries(names.map((name) => [name, env[name]?.replace(/\r+$/, '')])) };
}
