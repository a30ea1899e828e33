/** Builds etcd's programs from the modules that `go.mod` pins. Go's cache makes every build after the first quick. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { GO_FLAGS } from './suites.ts';

export const OUTPUT: string = join(import.meta.dirname, '../../.tmp/conformance');
const SERVER = 'go.etcd.io/etcd/server/v3';

/** Builds the server for benchmarks, with the compiler's usual optimizations, and returns its path. */
export function buildEtcd(): string {
  return build('etcd', SERVER, []);
}

/** Builds the program that sends the benchmarks' loads through etcd's Go client. */
export function buildLoadGenerator(): string {
  return build('load', './load', []);
}

/** Builds the server as the tests' control, from the same compiled packages as the tests. */
export function buildControl(): string {
  return build('etcd-control', SERVER, GO_FLAGS);
}

export function buildEtcdutl(): string {
  return build('etcdutl', 'go.etcd.io/etcd/etcdutl/v3', GO_FLAGS);
}

function build(name: string, module: string, flags: readonly string[]): string {
  const path = join(OUTPUT, 'bin', name);
  const args = ['build', ...flags, '-buildvcs=false', '-ldflags=-s', '-o', path, module];
  const { error, status, stderr } = spawnSync('go', args, { cwd: import.meta.dirname, encoding: 'utf8' });
  if (error) throw new Error(`building ${name} needs Go 1.27 or later on the PATH: ${error.message}`);
  if (status !== 0) throw new Error(`cannot build ${name} from ${module}:\n${stderr}`);
  return path;
}
