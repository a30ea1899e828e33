import type { Terminal } from '../terminal.ts';

/**
 * Removes the carriage return that a shell leaves on each value of an environment file with CRLF line ends. The data
 * directory keeps it, because a store may exist under that name, and the member would start empty beside it.
 */
export function withoutCarriageReturns({ env }: Terminal): Terminal['env'] {
  const kept = ['COTERIE_DATA', env['ETCD_DATA_DIR'] ? 'ETCD_DATA_DIR' : 'ETCD_NAME']; // the default is NAME.etcd
  const names = Object.keys(env).filter(
    (name) => /^(COTERIE|ETCD)_/.test(name) && env[name]?.endsWith('\r') && !kept.includes(name),
  );
  if (names.length === 0) return env;
  return { ...env, ...Object.fromEntries(names.map((name) => [name, env[name]?.replace(/\r+$/, '')])) };
}
