/** Takes a lock again and again, and prints a line for each step of work that it does under the lock. */
import { setTimeout } from 'node:timers/promises';
import Redis from 'ioredis';
import Redlock from 'redlock';

const { REDIS_URLS, METHOD, STEPS = 12 } = process.env;
const TTL_MS = 2_000;
const clients = REDIS_URLS.split(',').map((url) => new Redis(url).on('error', () => {}));
const redlock = new Redlock(clients);

async function work(isHeld) {
  for (let step = 1; step <= Number(STEPS) && isHeld(); step += 1) {
    console.log(`step ${step}`);
    await setTimeout(250);
  }
}

const methods = {
  using: () => redlock.using(['resource'], TTL_MS, (signal) => work(() => !signal.aborted)),
  async acquire() {
    const lock = await redlock.acquire(['resource'], TTL_MS);
    await work(() => Date.now() < lock.expiration);
    await lock.release();
  },
};

async function repeat() {
  for (;;) {
    await methods[METHOD]().catch((error) => console.error(error.message));
    await setTimeout(500);
  }
}
void repeat();
