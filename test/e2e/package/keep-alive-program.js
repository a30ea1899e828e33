/**
 * Prints, for each thing that a program can do with a store, whether it keeps the process alive. Runs on any runtime.
 *
 * The runtime emits `beforeExit` when nothing keeps the process alive, and the program then goes on with its next step.
 * So a slow machine changes no correct result: it can only hide an exit that comes too early.
 */
import { connect, open } from 'coterie';
import { suspend } from '../../support/suspend.ts';

/** Longer than the timers that a call leaves behind. */
const HELD_MS = 1_000;
const HOUR_MS = 3_600_000;
const NEVER = '0 0 0 1 1 * 2099';

const { directory, options, endpoint, serverPid } = JSON.parse(process.argv[2]);

/** Each starts something that waits, and resolves with the function that ends it. */
const WAITS = {
  async 'a worker'(store) {
    const queue = store.queue('mail');
    await queue.add({}, { delayMs: HOUR_MS });
    const worker = queue.work(() => {});
    return () => worker.close();
  },
  async 'a cron'(store) {
    const cron = await store.cron('report', NEVER, () => {});
    return () => cron.close();
  },
  'a watch': (store) => read(store.watch('watched')),
  'a subscription': (store) => read(store.topic('news').subscribe()),
  'a watch of leaders': (store) => read(store.leaders('nobody')),
  async 'a wait for a result'(store) {
    const queue = store.queue('results');
    const id = await queue.add({});
    const result = queue.result(id).catch(({ code }) => code);
    return () => queue.cancel(id).then(() => result);
  },
  'a wait for a lock': (store) => acquireTwice(() => store.lock('lock')),
  'a wait for a permit': (store) => acquireTwice(() => store.semaphore('permits', 1).acquire()),
  'a campaign': (store) => acquireTwice(() => store.elect('leader')),
  ...(serverPid !== undefined && {
    async 'a call to a paused server'(store) {
      await suspend(serverPid);
      const put = store.put('key', 'late');
      return () => {
        process.kill(serverPid, 'SIGCONT');
        return put;
      };
    },
  }),
};

/** These stay as they are until the process exits. */
const IDLE = {
  'a key with a TTL': (store) => store.put('expiring', '', { ttlMs: HOUR_MS }),
  'a delayed job': (store) => store.queue('later').add({}, { delayMs: HOUR_MS }),
  'a lease that is kept alive': (store) => store.lease(60),
  'a held lock': (store) => store.lock('held'),
  'a won election': (store) => store.elect('won'),
  'a rate limiter': (store) => store.rateLimiter('calls', { limit: 10, windowMs: HOUR_MS }).take(),
};

function read(items) {
  const iterator = items[Symbol.asyncIterator]();
  const reading = (async () => {
    while (!(await iterator.next()).done);
  })();
  return () => Promise.all([iterator.return(), reading]);
}

async function acquireTwice(acquire) {
  const first = await acquire();
  const second = acquire();
  return () => first.release().then(async () => (await second).release());
}

let onIdle = () => {};
process.on('beforeExit', () => onIdle());

/** Resolves with false once nothing keeps the process alive, or with true if `pending` resolves before that. */
function isAliveUntil(pending) {
  return new Promise((resolve, reject) => {
    onIdle = () => {
      onIdle = () => {};
      setTimeout(() => resolve(false)); // a runtime goes on only if `beforeExit` gives it work
    };
    pending.then(() => resolve(true), reject);
  });
}

const unreferencedDelay = () => new Promise((resolve) => setTimeout(resolve, HELD_MS).unref());
const untilIdle = () => isAliveUntil(new Promise(() => {}));

/** Awaits a call as a script does, and ends the program if the process would have exited meanwhile. */
async function complete(name, call) {
  if (await isAliveUntil(Promise.resolve(call))) return call;
  console.log(`${name}: exits during a call`);
  process.exit(1);
}

async function main() {
  const store = endpoint === undefined ? await complete('open', open(directory, options)) : connect(endpoint, options);
  await complete('put', store.put('key', 'value'));
  await untilIdle();
  console.log('an idle store: exits');
  for (const [name, start] of Object.entries(WAITS)) {
    const end = await complete(name, start(store));
    const isAlive = await isAliveUntil(unreferencedDelay());
    await complete(name, end());
    await untilIdle();
    console.log(`${name}: ${isAlive ? 'stays alive, then exits' : 'exits'}`);
  }
  for (const [name, start] of Object.entries(IDLE)) {
    await complete(name, start(store));
    await untilIdle();
    console.log(`${name}: exits`);
  }
  store.queue('mail').work(() => {});
  await complete('close', store.close());
  await untilIdle();
  console.log('a closed store that had a worker: exits');
}

// Not awaited, because Deno ends a program whose top-level await is idle, without `beforeExit`.
void main();
