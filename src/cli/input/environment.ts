import type { Terminal } from '../terminal.ts';

/**
 * Removes the trailing carriage return that a shell leaves on each value of an environment file with CRLF line endings.
 * The data directory's variable is left unchanged, because a store may already exist under that name, and the member
 * would otherwise start empty.
 */
export function withoutCarriageReturns({ env }: Terminal): Terminal['env'] {
  // Without ETCD_DATA_DIR, the directory is NAME.etcd.
  const kept = ['COTERIE_DATA', env['ETCD_DATA_DIR'] ? 'ETCD_DATA_DIR' : 'ETCD_NAME'];
  const names = Object.keys(env).filter(
    (name) => /^(COTERIE|ETCD)_/.test(name) && env[name]?.endsWith('\r') && !kept.includes(name),
  );
  if (names.length === 0) return env;
  return { ...env, ...Object.fromEntries(names.map((name) => [name, env[name]?.replace(/\r+$/, '')])) };
}
