import assert from 'node:assert/strict';
import type { SpawnOptions } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from '../../../src/exports/coterie.ts';
import { type CommandResult, execute } from '../command.ts';
import { freePorts } from '../ports.ts';
import { Subprocess } from '../subprocess.ts';
import { skipWithout } from '../tools.ts';

export const isEtcdMissing: string | false = skipWithout('etcd', 'etcdctl');

/** Runs etcdctl with long timeouts, because its own few seconds may not be enough on a busy machine. */
export function runEtcdctl(endpoints: string, words: readonly string[], input = ''): Promise<CommandResult> {
  const flags = ['--endpoints', endpoints, '--dial-timeout=60s', '--command-timeout=60s'];
  return execute('etcdctl', [...flags, ...words], { input, env: { ETCDCTL_API: '3' } });
}

/** Returns the output of an etcdctl command that must succeed. */
export async function etcdctl(endpoints: string, ...words: string[]): Promise<string> {
  const { code, stdout, stderr } = await runEtcdctl(endpoints, words);
  assert.equal(code, 0, stderr);
  return stdout;
}

/**
 * Discards etcd's output. etcd warns about each call whose client has disconnected, and `test/baseline` would count the
 * buffered output as a leak.
 */
const WITHOUT_OUTPUT: SpawnOptions = { stdio: 'ignore' };

/** Runs one member of etcd, alone. */
export class Etcd {
  readonly address: string;
  readonly #process: Subprocess;
  readonly #directory: string;

  private constructor(address: string, child: Subprocess, directory: string) {
    this.address = address;
    this.#process = child;
    this.#directory = directory;
  }

  static async start(tls?: Readonly<Record<'ca' | 'cert' | 'key', string>>, ...flags: string[]): Promise<Etcd> {
    const [client, peer] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
    return Etcd.#run(await mkdtemp(join(tmpdir(), 'coterie-etcd-')), client, peer, tls, flags);
  }

  /** Restores a snapshot with etcd's own tool, and starts from it. */
  static async restore(snapshot: string, address?: string): Promise<Etcd> {
    const [client, peer] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`);
    const directory = await mkdtemp(join(tmpdir(), 'coterie-etcd-'));
    await rm(directory, { recursive: true }); // etcdctl 3.4 refuses a directory that exists
    const { code, stderr } = await execute('etcdctl', [
      ...['snapshot', 'restore', snapshot, '--data-dir', directory],
      ...['--initial-cluster', `default=http://${peer}`, '--initial-advertise-peer-urls', `http://${peer}`],
    ]);
    if (code !== 0) throw new Error(`etcdctl cannot restore the snapshot: ${stderr}`);
    return Etcd.#run(directory, address ?? client, peer, undefined, []);
  }

  static async #run(directory: string, client: string, peer: string, tls, flags: readonly string[]): Promise<Etcd> {
    const url = `${tls ? 'https' : 'http'}://${client}`;
    const words = [
      ...['--data-dir', directory, '--log-level', 'error', '--logger', 'zap', '--unsafe-no-fsync'],
      ...['--listen-client-urls', url, '--advertise-client-urls', url],
      ...['--listen-peer-urls', `http://${peer}`, '--initial-advertise-peer-urls', `http://${peer}`],
      ...(tls ? ['--cert-file', tls.cert, '--key-file', tls.key, '--trusted-ca-file', tls.ca] : []),
      ...['--initial-cluster', `default=http://${peer}`, ...flags],
    ];
    const child = new Subprocess('etcd').spawn('etcd', words, WITHOUT_OUTPUT);
    const etcd = new Etcd(`${client}`, child, directory);
    await using store = connect(etcd.address, { ...tls, timeoutMs: 20_000 });
    for (let tries = 0; tries < 20; tries += 1)
      if (
        await store.get('ready').then(
          () => true,
          () => false,
        )
      )
        break;
    return etcd;
  }

  /** Ends the process like a crash, and starts it again on the same data after `whileDown`. */
  async crash(whileDown: () => Promise<void>): Promise<void> {
    await this.#process.kill();
    await whileDown();
    this.#process.spawn('etcd', this.#process.child.spawnargs.slice(1), WITHOUT_OUTPUT);
  }

  /** Suspends the process until `during` has settled. */
  async pause<R>(during: () => Promise<R>): Promise<R> {
    await this.#process.pause();
    return await during().finally(() => this.#process.resume());
  }

  async stop(): Promise<void> {
    await this.#process.stop();
    await rm(this.#directory, { recursive: true });
  }
}
