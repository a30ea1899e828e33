/** A server with default settings. It is observed through its log, because a status request reads scattered rows. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { freePorts } from '../../test/support/ports.ts';
import { Subprocess } from '../../test/support/subprocess.ts';
import type { Cgroups } from './cgroups.ts';
import type { Setup, Side } from './setup.ts';

const POLL_INTERVAL_MS = 50;

interface LogEntry {
  readonly event: string;
  readonly voters?: readonly string[];
  readonly revision?: number;
}

export class Member extends Subprocess {
  /** The address for clients. */
  readonly client: string;
  readonly #tree: string;
  readonly #directory: string;
  readonly #logs: string;

  private constructor(setup: Setup, side: Side, name: string, directory: string, client: string) {
    super(name);
    this.client = client;
    this.#tree = side.tree;
    this.#directory = directory;
    this.#logs = join(setup.data, 'logs');
  }

  static async create(setup: Setup, side: Side, name: string, directory: string): Promise<Member> {
    const [port] = await freePorts(1);
    return new Member(setup, side, name, directory, `127.0.0.1:${port}`);
  }

  /** Resolves when the member serves clients. */
  start(cgroups: Cgroups | null, flags: readonly string[]): Promise<void> {
    const [execPath, ...execArgv] = [...(cgroups?.launcher ?? []), process.execPath, ...process.execArgv];
    const own = ['--json', `--name=${this.name}`, `--data=${this.#directory}`, `--client=${this.client}`];
    const module = join(import.meta.dirname, 'member-process.ts');
    return this.fork(module, [this.#tree, 'serve', ...own, ...flags], { execPath, execArgv }).ready();
  }

  /** Starts as a new member of the cluster of `other`, and resolves when it has caught up and votes. */
  async join(cgroups: Cgroups, other: Member, peerAddress: string): Promise<void> {
    await this.start(cgroups, [`--peer=${peerAddress}`, `--join=${other.client}`]);
    await this.#untilLogged(({ event, voters }) => event === 'members' && voters?.includes(this.name) === true);
  }

  untilSwept(upTo: number): Promise<void> {
    return this.#untilLogged(({ event, revision }) => event === 'swept' && revision !== undefined && revision >= upTo);
  }

  get electionsWon(): number {
    return this.#log.filter(({ event }) => event === 'leading').length;
  }

  /** Kills the member, and saves its log in place of that of the last member with this name. */
  override async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    mkdirSync(this.#logs, { recursive: true });
    if (this.complaints !== '') writeFileSync(join(this.#logs, `${this.name}.log`), this.complaints);
  }

  get #log(): LogEntry[] {
    return (this.complaints.match(/^\{.*\}\n/gm) ?? []).map((line) => JSON.parse(line));
  }

  async #untilLogged(matches: (entry: LogEntry) => boolean): Promise<void> {
    while (!this.#log.some(matches)) {
      if (!this.isRunning) throw new Error(`member ${this.name} has ended`);
      await delay(POLL_INTERVAL_MS);
    }
  }
}
