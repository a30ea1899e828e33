import assert from 'node:assert/strict';
import { closeSync, cpSync, openSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { copyBuild } from '../support/built.ts';
import { ROOT } from '../support/paths.ts';
import { freePorts } from '../support/ports.ts';
import { Subprocess } from '../support/subprocess.ts';
import { PATIENCE_MS, until } from '../support/until.ts';

export const NAMES = ['a', 'b', 'c'];
/** V8 doubles a thread's young generation at ever longer intervals, and a late step would look like a leak. */
const SMALL_YOUNG_GENERATION = '--max-semi-space-size=4';

export interface Host {
  readonly address: string;
  readonly httpPort: number;
  readonly data: string;
  /** Null while the instance is meant to be down. */
  instance: Subprocess | null;
}

/** Three instances of the example shop on the built package, each in its own process with an embedded member. */
export class Deployment {
  readonly hosts: Record<string, Host> = {};
  readonly backups: string;
  readonly #directory: string;
  readonly #providerUrl: string;

  constructor(directory: string, providerUrl: string) {
    this.#directory = directory;
    this.#providerUrl = providerUrl;
    this.backups = join(directory, 'backups');
    copyBuild(join(directory, 'dist'));
    for (const path of ['package.json', 'bin', 'examples/shop'])
      cpSync(join(ROOT, path), join(directory, path), { recursive: true });
    symlinkSync(join(ROOT, 'node_modules'), join(directory, 'node_modules'));
  }

  /** Gives an instance new ports and an empty directory. */
  async provision(name: string): Promise<void> {
    const [port, httpPort] = await freePorts(2);
    const data = join(this.#directory, `${name}-${port}`);
    this.hosts[name] = { address: `127.0.0.1:${port}`, httpPort, data, instance: null };
  }

  /** Starts an instance, and waits until it is ready. If it ever exits by itself, the run fails. */
  async start(name: string): Promise<void> {
    const host = this.hosts[name];
    const env = {
      INSTANCE: name,
      CLUSTER: JSON.stringify(Object.fromEntries(NAMES.map((each) => [each, this.hosts[each].address]))),
      DATA: host.data,
      BACKUPS: this.backups,
      KEEP_HISTORY: '1m',
      PORT: String(host.httpPort),
      PROVIDER_URL: this.#providerUrl,
    };
    const logPath = join(this.#directory, `${name}.log`);
    const log = openSync(logPath, 'a');
    const instance = new Subprocess(name).spawn(process.execPath, [SMALL_YOUNG_GENERATION, 'examples/shop/shop.js'], {
      cwd: this.#directory,
      env,
      stdio: ['ignore', log, log],
    });
    closeSync(log);
    host.instance = instance;
    instance.child.once('exit', () => {
      assert.ok(host.instance !== instance, `instance ${name} has exited: see ${logPath}`);
    });
    await until(
      async () => (await fetch(`http://127.0.0.1:${host.httpPort}/ready`).catch(() => null))?.ok || undefined,
      () => `instance ${name} does not become ready: see ${logPath}`,
    );
  }

  async stop(name: string, signal: 'SIGTERM' | 'SIGKILL', host: Host = this.hosts[name]): Promise<void> {
    const { instance } = host;
    assert.ok(instance !== null);
    host.instance = null;
    const code = await instance.end(signal, PATIENCE_MS);
    assert.ok(signal === 'SIGKILL' || code === 0, `instance ${name} exited with ${code} on SIGTERM`);
  }

  async pause(names: readonly string[], durationMs: number): Promise<void> {
    await Promise.all(names.map((name) => this.hosts[name].instance?.pause()));
    await setTimeout(durationMs);
    for (const name of names) this.hosts[name].instance?.resume();
  }
}
