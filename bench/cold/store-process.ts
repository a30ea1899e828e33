/** The process that holds an embedded store, of the working tree or of a commit. */
import assert from 'node:assert/strict';
import { Writable } from 'node:stream';
import { setTimeout as delay } from 'node:timers/promises';
import type * as Coterie from '../../src/exports/coterie.ts';
import { ownCpuMicros } from '../../test/support/process-usage.ts';
import { serveParent } from '../child.ts';
import { entryPoint } from '../cost/sources.ts';
import { ascendingKey, load, RANDOM_PREFIX, randomKey, skewedKey } from './entries.ts';
import { checkedGet, compactAll } from './operations.ts';
import { observeSweeps } from './sweeps.ts';

export interface StoreCalls {
  /** Imports a version's sources. */
  start(tree: string): Promise<void>;
  open(directory: string): Promise<void>;
  close(): Promise<void>;
  load(randomKeys: number, ascendingKeys: number): Promise<void>;
  /** Gets random keys one by one, and returns how many. */
  getFor(keys: number, hotShare: number, durationMs: number): Promise<number>;
  /** Gets each random key once, in key order, which is a random order in the file. */
  getEach(keys: number): Promise<void>;
  backup(): Promise<void>;
  /** Watches the random keys from the first revision. */
  replay(events: number): Promise<void>;
  scan(prefix: string, limit: number): Promise<void>;
  /** Compacts, and waits for the sweep. */
  sweep(): Promise<void>;
  /** Returns the longest turn of the event loop since the last call. */
  longestTurnMs(): Promise<number>;
  /** Of all threads, so far. */
  cpuSeconds(): Promise<number>;
}

const TICK_MS = 10;

let coterie: typeof Coterie | null = null;
let store: Coterie.Store | null = null;
let keysInOrder: readonly string[] = [];
let sweptRevision = -1;

let lastTickMs = performance.now();
let longestTurnMs = 0;
setInterval(() => {
  const nowMs = performance.now();
  longestTurnMs = Math.max(longestTurnMs, nowMs - lastTickMs);
  lastTickMs = nowMs;
}, TICK_MS);

serveParent<StoreCalls>({
  async start(tree) {
    await observeSweeps(tree, (revision) => {
      sweptRevision = revision;
    });
    coterie = await import(entryPoint(tree, '.'));
  },
  async open(directory) {
    assert(coterie !== null, 'the first call must be start');
    store = await coterie.open(directory);
  },
  close: () => opened().close(),
  async load(randomKeys, ascendingKeys) {
    await load(opened(), randomKeys, randomKey);
    await load(opened(), ascendingKeys, ascendingKey);
  },
  async getFor(keys, hotShare, durationMs) {
    let gets = 0;
    for (const endMs = performance.now() + durationMs; performance.now() < endMs; gets += 1) {
      await checkedGet(opened(), skewedKey(keys, hotShare));
    }
    return gets;
  },
  async getEach(keys) {
    if (keysInOrder.length !== keys) keysInOrder = Array.from({ length: keys }, (_, index) => randomKey(index)).sort();
    for (const key of keysInOrder) await checkedGet(opened(), key);
  },
  async backup() {
    await opened().backup(new Writable({ write: (_chunk, _encoding, done) => done() }));
  },
  replay: (events) => consume(opened().watch({ prefix: RANDOM_PREFIX }, { revision: 1 }), events),
  scan: (prefix, limit) => consume(opened().range({ prefix }, { limit }), limit),
  async sweep() {
    const revision = await compactAll(opened());
    while (sweptRevision < revision) await delay(TICK_MS);
  },
  async longestTurnMs() {
    await delay(TICK_MS); // the tick that ends the last turn
    const result = longestTurnMs;
    longestTurnMs = 0;
    return result;
  },
  cpuSeconds: async () => ownCpuMicros() / 1e6,
});

function opened(): Coterie.Store {
  assert(store !== null, 'the store must be open');
  return store;
}

async function consume(items: AsyncIterable<unknown>, count: number): Promise<void> {
  let seen = 0;
  for await (const _ of items) {
    seen += 1;
    if (seen === count) break;
  }
  assert.equal(seen, count);
}
