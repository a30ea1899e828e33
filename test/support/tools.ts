/** Finds the third-party programs that tests run. `.ci/run` installs all of them. */
import { existsSync, globSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { fileNamesOf } from '../../src/runtimes/host/shell/batch-files.ts';

const DIRECTORIES = [
  fileURLToPath(new URL('../../.tmp/kubernetes/bin', import.meta.url)),
  fileURLToPath(new URL('../../.tmp/helm/bin', import.meta.url)),
  fileURLToPath(new URL('../../.tmp/seaweedfs/bin', import.meta.url)),
  fileURLToPath(new URL('../../.tmp/deno/node_modules/deno', import.meta.url)),
  fileURLToPath(new URL('../../.tmp/bun/node_modules/bun/bin', import.meta.url)),
  ...(process.env['PATH'] ?? '').split(delimiter),
  '/usr/sbin',
  ...globSync('/usr/lib/postgresql/*/bin'),
];

const NOT_IN_DEBIAN = /^(?:kube|helm|weed|deno$|bun$)/;
/** Debian's releases of these are too old. */
const TOOLCHAINS: Readonly<Record<string, string>> = {
  gcc: 'GCC 16',
  go: 'Go 1.27',
  javac: 'JDK 25',
  mvn: 'Maven 3.10',
};
/** The packages that are not named after their program. */
const DEBIAN_PACKAGES: Readonly<Record<string, string>> = {
  bwrap: 'bubblewrap',
  'dpkg-deb': 'dpkg',
  etcd: 'etcd-server',
  etcdctl: 'etcd-client',
  h2load: 'nghttp2-client',
  ip: 'iproute2',
  nghttp: 'nghttp2-client',
  nginx: 'nginx-light',
  patronictl: 'patroni',
  postgres: 'postgresql-15',
  promtool: 'prometheus',
  psql: 'postgresql-15',
  setsid: 'util-linux',
  'systemd-analyze': 'systemd',
};

/** Returns the path of a program, or null if it is not installed. */
export function findTool(name: string): string | null {
  return (
    DIRECTORIES.flatMap((directory) => fileNamesOf(join(directory, name))).find((path) => existsSync(path)) ?? null
  );
}

/** Returns the path of a program that `skipWithout` has found. */
export function tool(name: string): string {
  const path = findTool(name);
  if (path === null) throw new Error(`${name} is not installed: see .ci/run`);
  return path;
}

/** Returns a test's `skip` option. The reason says how to get what is missing. In CI, it is an error instead. */
export function skipUnless(isAvailable: boolean, reason: string): string | false {
  if (!isAvailable && process.env['CI'] === 'true') throw new Error(`CI must run this test, which ${reason}`);
  return !isAvailable && reason;
}

/** Returns the `skip` option of a test that runs these programs. */
export function skipWithout(...names: readonly string[]): string | false {
  const missing = names.filter((name) => findTool(name) === null);
  const toolchains = missing.flatMap((name) => TOOLCHAINS[name] ?? []);
  if (toolchains.length > 0) return skipUnless(false, `needs ${toolchains.join(', ')} on the PATH`);
  const packages = [...new Set(missing.map((name) => DEBIAN_PACKAGES[name] ?? name))].join(' ');
  const command = missing.some((name) => NOT_IN_DEBIAN.test(name))
    ? '.ci/run --install-only'
    : `apt-get install ${packages}`;
  return skipUnless(missing.length === 0, `needs ${missing.join(', ')}: ${command}`);
}

/** Returns the `skip` option of a test that uses the npm packages in `test/clients`. */
export function skipWithoutClients(): string | false {
  const isInstalled = existsSync(new URL('../clients/node_modules/.package-lock.json', import.meta.url));
  return skipUnless(isInstalled, 'needs third-party clients: npm ci --prefix test/clients --ignore-scripts');
}

/** Returns the `skip` option of a test that needs what Windows lacks: `sh`, signals, file modes, links or odd file names. */
export function skipWithoutPosix(): string | false {
  return process.platform === 'win32' && 'needs a POSIX system: use WSL';
}
