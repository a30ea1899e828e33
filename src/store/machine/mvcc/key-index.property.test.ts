// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../../kernel/random.ts';
import { MemoryStorage } from '../../../kernel/storage/memory-storage.ts';
import { MAX_KEY } from '../../../kernel/storage/storage.ts';
import { DEFAULT_STORE_LIMITS } from '../limits.ts';
import { LATEST, type Version } from './index-nodes.ts';
import { KeyIndex } from './key-index.ts';

const SEEDS = 4;
const ROUNDS = 120;
const KEYS = 120;

const keyOf = (number: number): string => `k${String(number).padStart(3, '0')}`;
const describe = (versions: Iterable<Version>): string[] =>
  Array.from(versions, ({ key, modRevision, sub }) => `${key}@${modRevision}.${sub}`);

/** A key index, and the versions of each key as a plain list, oldest first. */
class Pair {
  index: KeyIndex;
  highestRevision = 0;
  readonly histories: Version[][] = Array.from({ length: KEYS }, () => []);
  private writes = 0;

  constructor(indexCacheNodes: number) {
    this.index = new KeyIndex(new MemoryStorage(), null, {
      ...DEFAULT_STORE_LIMITS,
      indexNodeEntriesMax: 8,
      indexCacheNodes,
    });
  }

  /** Writes a key, unless it already has a version at or above this revision. */
  write(number: number, modRevision: number, deletes: boolean): void {
    const history = this.histories[number];
    if (history === undefined || (history.at(-1)?.modRevision ?? 0) >= modRevision) return;
    this.writes += 1;
    const position = { key: keyOf(number), modRevision, sub: this.writes };
    const version = { ...position, createRevision: 1, version: deletes ? 0 : 1, lease: 0n, replacedAt: 0 };
    history.push(version);
    this.index.append({ ...version });
    this.highestRevision = Math.max(this.highestRevision, modRevision);
  }

  /** Removes a key's oldest versions for as long as they match. */
  removeWhile(number: number, matches: (oldest: Version, next: Version | undefined) => boolean): void {
    const history = this.histories[number] ?? [];
    for (let [oldest] = history; oldest !== undefined && matches(oldest, history[1]); [oldest] = history) {
      this.index.removeOldest(oldest);
      history.shift();
    }
  }

  save(reopens: boolean): void {
    const { storage, limits } = this.index;
    let saved = this.index.save();
    while (saved === null) saved = this.index.save();
    if (reopens) this.index = new KeyIndex(storage, saved, limits, this.highestRevision);
  }

  check(from: string, to: string, revision: number, where: string): void {
    const expected = describe(
      this.histories
        .flatMap((history) => history.findLast(({ modRevision }) => modRevision <= revision) ?? [])
        .filter(({ key, version }) => version !== 0 && from <= key && key < to),
    );
    const span = { single: false, from, to };
    const message = `${where}: from "${from}" to "${to}" at revision ${revision}`;
    assert.deepEqual(describe(this.index.within(span, revision)), expected, message);
    assert.deepEqual(describe(this.index.within(span, revision, true)).reverse(), expected, `${message}, backward`);
    if (revision === LATEST) assert.equal(this.index.count(span), expected.length, message);
  }
}

test('range results match a scan of all versions, across deletes, compactions, purges, evictions and reopening', () => {
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const random = new Random(seed);
    const pair = new Pair([1, 7, 40, 8_192][seed % 4] ?? 0);
    const isPurged = new Set<number>();
    for (let round = 0; round < ROUNDS; round += 1) {
      const first = random.integer(KEYS);
      const run = Array.from({ length: 1 + random.integer(40) }, (_, at) => first + at).filter(
        (number) => !isPurged.has(number),
      );
      const next = (): number => pair.highestRevision + 1;
      const before = pair.highestRevision;
      const action = random.integer(12);
      if (action < 2) for (const number of run) pair.write(number, next(), false);
      else if (action < 4) for (const number of run) pair.write(number, next(), true);
      else if (action < 6) {
        // One transaction. As in a shard, its revision may be below that of earlier writes to other keys.
        const revision = Math.max(1, next() - random.integer(2) * random.integer(60));
        for (const number of run) pair.write(number, revision, true);
      } else if (action === 6) {
        // Simulates successive holders of a lock: each key is deleted before the next is written.
        for (const number of run) for (const deletes of [false, true]) pair.write(number, next(), deletes);
      } else if (action === 7) {
        // A key whose history fills several leaves.
        for (const number of run.slice(0, 1))
          for (let left = 40; left > 0; left -= 1) pair.write(number, next(), random.integer(4) === 0);
      } else if (action === 8) {
        const through = before - random.integer(100);
        for (const number of [...run, ...run.map((each) => KEYS - each)])
          pair.removeWhile(
            number,
            (oldest, later) => ((oldest.version === 0 ? oldest : later)?.modRevision ?? LATEST) <= through,
          );
      } else if (action === 9) {
        // Keys that moved to another shard.
        for (const number of run.slice(0, 3)) {
          pair.removeWhile(number, () => true);
          isPurged.add(number);
        }
      } else {
        pair.save(random.integer(3) === 0);
        if (action === 10) pair.index.trim();
      }
      const where = `seed ${seed}, round ${round}`;
      const { highestRevision } = pair;
      for (const revision of [LATEST, highestRevision - 1, before - random.integer(30), random.integer(before + 1)]) {
        const at = Math.max(0, revision);
        pair.check('', MAX_KEY, at, where);
        const from = random.integer(KEYS);
        pair.check(keyOf(from), keyOf(from + random.integer(50)), at, where);
      }
    }
  }
});
