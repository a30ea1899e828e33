/**
 * The continuous backups among the fixtures of `write-fixtures.ts`. Each holds the destination in `backup`, the directory
 * of the store that owns it in `a`, and a `RecordedBackup` in `recorded.json`.
 */
import assert from 'node:assert/strict';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Store } from '../../src/exports/coterie.ts';
import { freePorts } from '../support/ports.ts';
import { type TestCluster, TestNode } from '../support/servers/cluster.ts';
import { Subprocess } from '../support/subprocess.ts';
import { until } from '../support/until.ts';
import type { Release } from './archives.ts';
import { describeKeys, type Expected, ROOT, writeUsers } from './contents.ts';
import { writeContents04 } from './contents-0.4.ts';
import { writeContents05 } from './contents-0.5.ts';
import { writeContents06 } from './contents-0.6.ts';
import { writeContents08 } from './contents-0.8.ts';
import { writeContents09 } from './contents-0.9.ts';
import { writeContents010 } from './contents-0.10.ts';

/** A state of the store, as the release read it from the store itself. */
export interface RecordedMoment {
  readonly name: string;
  readonly chain: number;
  readonly revision: number;
  /** A time at which this revision was both backed up and the store's latest. */
  readonly time: string;
  readonly hasUsers: boolean;
  readonly keys: Expected['keys'];
}

export interface RecordedBackup {
  /** The recorded restore points, in order. The last is the end of the newest chain. */
  readonly moments: readonly RecordedMoment[];
  /** The chains, as the release's `restore --check --json` printed them. */
  readonly chains: readonly {
    readonly cause: string;
    readonly fullBackups: readonly unknown[];
    readonly ageMs?: number;
  }[];
  /**
   * For the lease of the key `century` in an embedded store: its TTL, a time before its grant, and a time after the
   * last close.
   */
  readonly century?: { readonly ttlSeconds: number; readonly beforeGrantMs: number; readonly afterCloseMs: number };
}

/** Runs a command line of the release, and returns its output. */
type Run = (line: string, options?: { readonly input?: string }) => Promise<string>;

const CENTURY_SECONDS = 100 * 365 * 86_400;
const INTERVAL_MS = 50;
/** Pause that separates a restore point's time from the changes before and after it. */
const PAUSE_MS = 200;

class Recorder {
  readonly destination: string;
  readonly #out: string;
  readonly #run: Run;
  readonly #moments: RecordedMoment[] = [];

  constructor(out: string, run: Run) {
    this.destination = join(out, 'backup');
    this.#out = out;
    this.#run = run;
  }

  /** Waits until the backup has caught up with the store, and records that restore point. */
  async mark(store: Store, name: string, { chain, fullBackups, hasUsers }): Promise<RecordedMoment> {
    const { revision } = await store.put('moment', name);
    const keys = await describeKeys(store);
    await until(
      async () => {
        const listing = await this.#run(`restore ${this.destination} --list --json`).catch(() => '{}');
        const newest = JSON.parse(listing).chains?.[chain - 1];
        return (newest?.to?.revision >= revision && newest.fullBackups.length >= fullBackups) || undefined;
      },
      () => `the backup does not reach the moment "${name}"`,
    );
    await sleep(PAUSE_MS);
    const moment = { name, chain, revision, time: new Date().toISOString(), hasUsers, keys };
    await sleep(PAUSE_MS);
    assert.deepEqual(await describeKeys(store), keys, 'the store must be idle');
    this.#moments.push(moment);
    return moment;
  }

  async save(causes: string[], rest: Pick<RecordedBackup, 'century'> = {}): Promise<void> {
    const { chains } = JSON.parse(await this.#run(`restore ${this.destination} --check --json`));
    assert.deepEqual(
      chains.map(({ cause }) => cause),
      causes,
      'run this again',
    );
    const recorded: RecordedBackup = { moments: this.#moments, chains, ...rest };
    await writeFile(join(this.#out, 'recorded.json'), JSON.stringify(recorded, null, 2));
  }
}

/**
 * An embedded store backs itself up, gets users, and is damaged by a deploy. It is restored to the moment before that, and
 * the restored store takes the destination over.
 */
export async function writeEmbeddedBackup(out: string, { checkout, main, open }: Release, run: Run): Promise<void> {
  const recorder = new Recorder(out, run);
  const options = { backup: { to: recorder.destination, intervalMs: INTERVAL_MS }, maxRequestBytes: 16 * 2 ** 20 };
  const [original, restored] = [await mkdtemp(join(tmpdir(), 'coterie-original-')), join(out, 'a')];
  {
    await using store = await open(original, options);
    await store.put('shop/apples', '1');
    await store.put(Uint8Array.of(0xff, 0x00, 0x80), Uint8Array.of(0));
    await recorder.mark(store, 'first keys', { chain: 1, fullBackups: 1, hasUsers: false });
    for (const write of [writeContents04, writeContents05, writeContents06, writeContents08, writeContents09])
      await write(store);
    await writeContents010(store, checkout);
    // This revision spans two segments, and the next full backup has two parts.
    await store.transact((tx) => {
      for (let number = 1; number <= 6; number += 1) tx.put(`large/${number}`, new Uint8Array(1e6).fill(number));
    });
    await recorder.mark(store, 'contents', { chain: 1, fullBackups: 1, hasUsers: false });
  }
  {
    // The commands that manage users need a server.
    const client = `127.0.0.1:${(await freePorts(1))[0]}`;
    await using server = new TestNode({ name: 'a', client, calls: 0 }, original, []);
    server.program = main;
    await server.start();
    await writeUsers((line, input) => run(`${line} --endpoints ${client}`, { input }));
    await server.stop();
  }
  let good: RecordedMoment;
  {
    await using store = await open(original, options);
    await recorder.mark(store, 'users', { chain: 1, fullBackups: 2, hasUsers: true });
    await store.delete({ prefix: 'large/' });
    good = await recorder.mark(store, 'before the damage', { chain: 1, fullBackups: 2, hasUsers: true });
    await store.delete({ prefix: 'people/' });
    await recorder.mark(store, 'after the damage', { chain: 1, fullBackups: 2, hasUsers: true });
  }
  await rm(original, { recursive: true });

  await run(`restore ${recorder.destination} --at ${good.time} --data ${restored} --take-over`);
  let beforeGrantMs: number;
  {
    await using store = await open(restored, options);
    await recorder.mark(store, 'taken over', { chain: 2, fullBackups: 1, hasUsers: true });
    beforeGrantMs = Date.now();
    await store.put('century', 'leased', { lease: await store.lease(CENTURY_SECONDS, { keepAlive: false }) });
    await store.put('shop/apples', '2');
    await recorder.mark(store, 'latest', { chain: 2, fullBackups: 1, hasUsers: true });
  }
  const century = { ttlSeconds: CENTURY_SECONDS, beforeGrantMs, afterCloseMs: Date.now() };
  await recorder.save(['first', 'takeover'], { century });
}

/**
 * Writes the backup of a sharded store. `backup --follow` runs while the store is filled, gets users and splits. It is
 * then down during a compaction, and starts a second chain.
 * @param fill  writes all contents but the users
 */
export async function writeShardedBackup(
  out: string,
  { main, connect }: Release,
  run: Run,
  { endpoints }: TestCluster,
  fill: () => Promise<void>,
): Promise<void> {
  const recorder = new Recorder(out, run);
  const admin = (line: string, input?: string) => run(`${line} --endpoints ${endpoints}`, { input });
  const whileFollowing = async (login: string[], work: () => Promise<unknown>): Promise<void> => {
    const flags = ['--follow', `--interval=${INTERVAL_MS}ms`, `--endpoints=${endpoints}`, ...login];
    await using uploader = new Subprocess('uploader');
    await uploader.spawn(process.execPath, [main, 'backup', recorder.destination, ...flags]).line(/^following/);
    await work();
    assert.equal(await uploader.stop(), 0, uploader.complaints);
  };
  const asRoot = [`--user=${ROOT.user}:${ROOT.password}`];

  await admin('shards grow --at j,t');
  await whileFollowing([], async () => {
    await fill();
    await using store = connect(endpoints, { timeoutMs: 60_000 });
    await recorder.mark(store, 'contents', { chain: 1, fullBackups: 1, hasUsers: false });
  });
  await writeUsers(admin);
  await using store = connect(endpoints, { ...ROOT, timeoutMs: 60_000 });
  const transfer = (amount: number) =>
    store.transact((tx) => {
      tx.add('bank/ann', -amount);
      tx.add('zoo/yak', amount);
    });
  await whileFollowing(asRoot, async () => {
    await admin('shards split e --user root');
    await transfer(30);
    await recorder.mark(store, 'users and a split', { chain: 1, fullBackups: 2, hasUsers: true });
    await transfer(5);
  });
  await transfer(10);
  await store.compact((await store.put('moment', 'lost')).revision);
  await whileFollowing(asRoot, async () => {
    await transfer(20);
    await store.delete('fruit/fig');
    await recorder.mark(store, 'latest', { chain: 2, fullBackups: 1, hasUsers: true });
  });
  await recorder.save(['first', 'gap']);
}
