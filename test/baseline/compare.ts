/**
 * Runs the table on one kind of store, and fails if anything has not returned to its baseline. It is a program of its own,
 * because the test runner retains objects for each promise of a test.
 *
 *   node --conditions=coterie-source test/baseline/compare.ts KIND DIRECTORY [OPERATIONS]
 *
 * OPERATIONS is a regular expression. Use it to find the operation that leaks.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { until } from '../support/until.ts';
import { KEPT_OBJECTS, KEYS_WITH_TTL, TRANSPARENT_OWNERS } from './by-design.ts';
import { failOnCollectedDescriptors, readCounts } from './counts.ts';
import { DEPLOYMENTS } from './deployments.ts';
import { DISCONNECTED, ENDINGS, type Ending, repeat } from './endings.ts';
import { type Growth, growthByOwner, readHeaps } from './heap.ts';
import { operationsOf, startLastingWorker } from './operations.ts';

/** A leak in one operation with one ending adds at least this many of something in each pass. */
const REPEATS = 12;
/** Watches, connections and threads start when they are first needed, and stay. So a count may grow by less than this. */
const SLACK = REPEATS - 2;

const [kind, directory, selected = ''] = process.argv.slice(2);
failOnCollectedDescriptors();
await using stack = new AsyncDisposableStack();
const deployment = await DEPLOYMENTS[kind](join(directory, 'data'), stack);
const { store } = deployment;
const operations = operationsOf(deployment).filter(({ name }) => name.match(selected));
const lasting = new AbortController().signal;
stack.use(startLastingWorker(store));
const baseline = await readCounts(deployment, lasting);

await checkEndings(ENDINGS);
// Among the others, this ending would free whatever they have left with a connection.
if (deployment.connect !== undefined) await checkEndings([DISCONNECTED]);
if (selected === '') await checkKeysWithTtl();

/**
 * A first pass loads code and fills pools. After a second, the heaps still differ by what is in flight or has started late.
 * A leak also grows with the number of passes, so an owner that has grown is observed for two more, and then for four.
 */
async function checkEndings(endings: readonly Ending[]): Promise<void> {
  await runPass(endings);
  let heaps = await readHeaps(KEPT_OBJECTS);
  async function growthIn(passes: number): Promise<Growth[]> {
    for (let pass = 0; pass < passes; pass += 1) await runPass(endings);
    const before = heaps;
    heaps = await readHeaps(KEPT_OBJECTS);
    return growthByOwner(before, heaps).filter(
      ({ owner, count }) => count >= passes * SLACK && !TRANSPARENT_OWNERS.some((pattern) => pattern.test(owner)),
    );
  }

  let suspects = await growthIn(1);
  for (const passes of [2, 4]) {
    if (suspects.length === 0) return;
    console.log(`these have grown: ${suspects.map(({ owner }) => owner).join('; ')}`);
    const earlier = new Map(suspects.map(({ owner, count }) => [owner, count]));
    suspects = (await growthIn(passes)).filter(
      ({ owner, count }) => earlier.has(owner) && count >= 1.5 * earlier.get(owner),
    );
  }
  assert(suspects.length === 0, `the heaps keep growing:\n${suspects.map(describe).join('\n')}`);
}

function describe({ count, path, examples }: Growth): string {
  return `${count} more in${path}: ${[...examples].slice(0, 5).join(', ').slice(0, 200)}`;
}

async function runPass(endings: readonly Ending[]): Promise<void> {
  for (const ending of endings) {
    for (const operation of operations) {
      console.log(`${operation.name}: ${ending.name}`);
      await repeat(REPEATS, operation, ending, { deployment, directory, lasting });
    }
    await untilCountsReturn(ending);
    await store.compact((await store.put('compacted', '')).revision); // keeps the backups small
  }
}

async function untilCountsReturn({ name: ending }: Ending): Promise<void> {
  let excess = [];
  const look = async () => {
    excess = Array.from(await readCounts(deployment, lasting))
      .map(([name, count]) => ({ name, more: count - (baseline.get(name) ?? 0) }))
      .filter(({ more }) => more >= SLACK)
      .map(({ name, more }) => `${more} ${name}`);
    return excess.length === 0 || undefined;
  };
  // A client that took no part in the last operation may not have noticed yet that its connection is broken.
  const skipIfDropped = (error) => {
    if (error.code !== 'unavailable' || !error.message.includes('Connection dropped')) throw error;
  };
  await until(
    () => look().catch(skipIfDropped),
    () => `operations that ended as "${ending}" have left ${excess.join(', ')}`,
  );
}

async function checkKeysWithTtl(): Promise<void> {
  const keys = await Array.fromAsync(store.range({ prefix: '' }), ({ keyText }) => keyText);
  for (const [name, pattern] of Object.entries(KEYS_WITH_TTL))
    assert(keys.filter((key) => pattern.test(key)).length >= 2 * REPEATS, `${name} must stay until its TTL has passed`);
}
