/** Finds the third-party programs that tests run. `.ci/run` installs all of them. */
import { existsSync, globSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { fileURLToPath } from 'node:url';

const DIRECTORIES = [
  fileURLToPath(new URL('../.tmp/kubernetes/bin', import.meta.url)),
  fileURLToPath(new URL('../.tmp/helm/bin', import.meta.url)),
  ...(process.env['PATH'] ?? '').split(delimiter),
  '/usr/sbin',
  ...globSync('/usr/lib/postgresql/*/bin'),
];

/** Returns the path of a program, or null if it is not installed. */
export function findTool(name: string): string | null {
  return DIRECTORIES.map((directory) => join(directory, name)).find((path) => existsSync(path)) ?? null;
}

/** Returns the path of a program that `skipWithout` has found. */
export function tool(name: string): string {
  const path = findTool(name);
  if (path === null) throw new Error(`${name} is not installed: see .ci/run`);
  return path;
}

/** Returns a test's `skip` option. In CI a missing program is an error instead. */
export function skipWithout(...names: readonly string[]): string | false {
  const missing = names.filter((name) => findTool(name) === null);
  if (missing.length === 0) return false;
  const reason = `not installed: ${missing.join(', ')} (see .ci/run)`;
  if (process.env['CI'] === 'true') throw new Error(reason);
  return reason;
}
