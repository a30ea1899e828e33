/**
 * Runs programs with the client of a checkout, and prints their outcomes as JSON.
 *
 *     run-programs.ts CHECKOUT MODE TARGET SERVER_PID PROGRAM...
 *
 * The clock almost stands still unless a program moves it, so no timeout depends on the speed of the machine.
 */
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Store } from '../../src/exports/coterie.ts';
import { releaseIn } from '../releases/archives.ts';
import { suspend } from '../support/suspend.ts';
import { eventually } from '../support/until.ts';
import { type Context, type Mode, type Outcomes, PROGRAMS } from './programs.ts';

/** Time that each reading of the clock adds. It stands for CPU time, so that the store still divides long work into slices. */
const READING_MS = 0.1;
/** The part of the event loop's idle time that counts. Without any, a call that needs a timer would never end. */
const IDLE_SHARE = 1 / 20;
/** Longer than the interval at which a client checks its deadlines. */
const TIMERS_MS = 300;

const [checkout, mode, target, serverPid, ...names] = process.argv.slice(2) as [string, Mode, ...string[]];

let skippedMs = 0;
let readingMs = READING_MS;
performance.now = () => {
  skippedMs += readingMs;
  return skippedMs + IDLE_SHARE * performance.nodeTiming.idleTime;
};

/** While this is pending, the writes of an embedded store's log are not acknowledged. */
let diskStall = Promise.resolve();
// Up to 0.7, the log is written with `fs.write`.
const { write } = fs;
fs.write = (...words) => {
  const done = words.pop();
  write(...words, (...result) => void diskStall.then(() => done(...result)));
};
syncBuiltinESMExports();
// Later releases send arrays and nulls to the disk thread.
const { postMessage } = MessagePort.prototype;
MessagePort.prototype.postMessage = function (message, transferred) {
  const post = () => postMessage.call(this, message, transferred);
  if (message === null || Array.isArray(message)) void diskStall.then(post);
  else post();
};

/** Another process's disk is out of reach, so that process is paused instead. */
async function beginStall(): Promise<() => void> {
  if (mode !== 'embedded') {
    await suspend(Number(serverPid));
    return () => void process.kill(Number(serverPid), 'SIGCONT');
  }
  const { promise, resolve } = Promise.withResolvers<void>();
  diskStall = promise;
  return resolve;
}

/** A store of 0.6 that is opened again can write only after a timer. */
async function awaitLeader(store: Store): Promise<void> {
  const ticker = setInterval(() => context.work(10), 10);
  await eventually(() => store.put('open', '').then(Boolean, () => false), 'the first write');
  clearInterval(ticker);
}

const release = await releaseIn(checkout);
const stores: Store[] = [];
const context: Context = {
  mode,
  async open(options = {}) {
    const store =
      mode === 'connected'
        ? release.connect(target, { timeoutMs: options.timeoutMs })
        : await release.open(target, mode === 'shared' ? { ...options, shared: true } : options);
    stores.push(store);
    if (mode === 'embedded') await awaitLeader(store);
    return store;
  },
  work(ms) {
    skippedMs += ms;
  },
  async wait(ms) {
    await sleep(0);
    skippedMs += ms;
    await sleep(TIMERS_MS);
  },
  async stall(store) {
    await store.put('stall', 'before');
    readingMs = 0; // the stall may use up most of the timeout
    const resume = await beginStall();
    let isWritten = false;
    const onWritten = () => {
      isWritten = true;
    };
    store.put('stall', 'during').then(onWritten, () => {});
    return () => {
      resume();
      assert(!isWritten, 'a put must wait for the end of the stall');
    };
  },
};

const outcomes: Record<string, Outcomes> = {};
for (const name of names) {
  readingMs = READING_MS;
  outcomes[name] = await PROGRAMS[name](context);
  for (const store of stores.splice(0)) await store.close();
}
console.log(JSON.stringify(outcomes));
