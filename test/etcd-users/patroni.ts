import { mkdir, readFile, realpath, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { stringify } from 'yaml';
import { execute } from '../support/command.ts';
import { freePorts } from '../support/ports.ts';
import { Program } from '../support/program.ts';
import { tool } from '../support/tools.ts';
import { until } from '../support/until.ts';

export const PATRONI_TOOLS: readonly string[] = ['patroni', 'postgres', 'psql', 'setpriv'];
/** The prefix of the keys that Patroni writes. */
export const PATRONI_PREFIX = '/service/demo/';
/** Flags that drop root privileges, because PostgreSQL refuses to run as root. */
const UNPRIVILEGED = process.getuid?.() === 0 ? ['--reuid=nobody', '--regid=nogroup', '--clear-groups'] : [];

/** One unmodified Patroni and the PostgreSQL server that it manages, on loopback. */
export class Patroni {
  readonly name: string;
  readonly #directory: string;
  readonly #port: number;
  readonly #program: Program;

  private constructor(name: string, directory: string, port: number) {
    this.name = name;
    this.#directory = directory;
    this.#port = port;
    // If the test's process dies, Patroni gets SIGTERM and stops PostgreSQL.
    const environment = ['env', '-i', '-C', directory, `HOME=${directory}`, 'PATH=/usr/bin:/bin'];
    const command = [...environment, tool('patroni'), 'patroni.yml'];
    this.#program = new Program(tool('setpriv'), [...UNPRIVILEGED, '--pdeathsig=TERM', ...command]);
  }

  /**
   * @param parent  a directory that every user may enter
   * @param etcd3  the section of that name in Patroni's configuration
   */
  static async start(name: string, parent: string, etcd3: object): Promise<Patroni> {
    const [port = 0, apiPort = 0] = await freePorts(2);
    const directory = join(parent, name);
    const configuration = {
      scope: 'demo',
      name,
      etcd3,
      restapi: { listen: `127.0.0.1:${apiPort}`, connect_address: `127.0.0.1:${apiPort}` },
      watchdog: { mode: 'off' },
      bootstrap: {
        dcs: { ttl: 20, loop_wait: 2, retry_timeout: 9 },
        initdb: ['no-sync', { auth: 'trust' }, { encoding: 'UTF8' }],
      },
      postgresql: {
        listen: `127.0.0.1:${port}`,
        connect_address: `127.0.0.1:${port}`,
        data_dir: join(directory, 'data'),
        bin_dir: dirname(await realpath(tool('postgres'))),
        basebackup: ['no-sync', { checkpoint: 'fast' }],
        authentication: { superuser: { username: 'postgres' }, replication: { username: 'replicator' } },
        parameters: { unix_socket_directories: '', shared_buffers: '16MB', fsync: 'off' },
      },
    };
    await mkdir(directory);
    await writeFile(join(directory, 'patroni.yml'), stringify(configuration, { version: '1.1' }));
    if (UNPRIVILEGED.length > 0) await execute('chown', ['-R', 'nobody', directory]);
    return new Patroni(name, directory, port);
  }

  get log(): string {
    return this.#program.complaints;
  }

  /** Repeats a statement until it succeeds and prints `expected`. Fails with Patroni's log if Patroni exits. */
  async untilSql(statement: string, expected: string): Promise<void> {
    const flags = ['-XqAtw', '-h', '127.0.0.1', '-p', String(this.#port), '-U', 'postgres', '-c', statement];
    let last = '';
    let hasSettled = false;
    const look = async (): Promise<true | undefined> => {
      if (hasSettled) return true;
      const { code, stdout, stderr } = await execute(tool('psql'), flags);
      last = stdout + stderr;
      return (code === 0 && stdout.trim() === expected) || undefined;
    };
    try {
      await this.#program.during(until(look, () => `${this.name}: ${statement} printed ${last}`));
    } finally {
      hasSettled = true;
    }
  }

  /**
   * Crashes both programs. Patroni is killed first, so it cannot release the leader key. PostgreSQL gets SIGQUIT, which
   * stops it without a checkpoint but, unlike SIGKILL, frees its shared memory.
   */
  async kill(): Promise<void> {
    // PostgreSQL runs in a session of its own and inherits Patroni's stderr, so `ended` waits for all its processes too.
    let hasEnded = false;
    void this.#program.kill().then(() => {
      hasEnded = true;
    });
    const look = async (): Promise<true | undefined> => {
      if (hasEnded) return true;
      const lock = await readFile(join(this.#directory, 'data/postmaster.pid'), 'utf8').catch(() => '');
      const pid = Number.parseInt(lock, 10);
      try {
        if (pid > 0) process.kill(pid, 'SIGQUIT');
      } catch {
        // the process has just exited
      }
      return undefined;
    };
    await until(look, () => `PostgreSQL of ${this.name} is still running`);
  }
}
