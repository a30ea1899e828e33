import assert from 'node:assert/strict';
import { cp, lstat, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import { type OpenOptions, open, type Store } from '../../../src/exports/coterie.ts';
import { collectWarnings } from '../../../src/store/client/kv/warnings.fixture.ts';
import { freePorts } from '../../support/ports.ts';
import { until } from '../../support/until.ts';

type Cluster = Readonly<Record<string, string>>;

/** Filter for copying a disk. Excludes the lock's socket, and temporary files that no longer exist. */
const isData = (path: string) =>
  lstat(path).then(
    (found) => !found.isSocket(),
    () => false,
  );

export async function newAddresses() {
  const [a, b, c] = await freePorts(3);
  return { a: `127.0.0.1:${a}`, b: `127.0.0.1:${b}`, c: `127.0.0.1:${c}` };
}

/** Runs instances of a service in this process. A disk is named after its instance, as in `c` or `c-new`. */
export async function hosts(t: TestContext, optionsOf: (name: string) => OpenOptions = () => ({})) {
  const root = await mkdtemp(join(tmpdir(), 'coterie-hosts-'));
  const warnings = collectWarnings(t);
  const stores = new Map<string, Store>();
  const path = (disk: string) => join(root, disk);
  const store = (disk: string) => stores.get(disk) ?? assert.fail(`${disk} was not started`);
  const stop = (...disks: string[]) => Promise.all(disks.map((disk) => store(disk).close()));
  t.after(async () => {
    await stop(...stores.keys());
    await rm(root, { recursive: true });
  });

  async function startWith(disk: string, options: OpenOptions) {
    const name = disk.charAt(0);
    stores.set(disk, await open(path(disk), { name, signal: t.signal, ...optionsOf(name), ...options }));
  }

  /** Returns each member's address, as the instance on `disk` knows it. */
  async function members(disk: string) {
    const status = await store(disk).status();
    return Object.fromEntries(status.members.map(({ name, peerAddress }) => [name, peerAddress]));
  }

  return {
    /** Returns the sorted names of the voters. */
    async voters(disk: string) {
      const status = await store(disk).status();
      return status.members.flatMap(({ name, learner }) => (learner ? [] : [name])).sort();
    },
    ...{ path, store, stop, startWith, members },
    start: (cluster: Cluster, ...disks: string[]) => Promise.all(disks.map((disk) => startWith(disk, { cluster }))),
    copy: (disk: string) => cp(path(disk), path(`${disk}-copy`), { recursive: true, filter: isData }),
    write: (disk: string, key: string) =>
      until(
        () =>
          store(disk)
            .put(key, '')
            .catch(() => undefined),
        () => `${disk} takes no write`,
      ),
    keys: (disk: string) => Array.fromAsync(store(disk).range({ prefix: '' }), ({ keyText }) => keyText),
    /** Returns the differences that were reported since the last call. */
    differences: () =>
      warnings
        .splice(0)
        .flatMap(({ code, message }) => (code === 'clusterDiffers' ? [message] : []))
        .join('\n'),
  };
}
