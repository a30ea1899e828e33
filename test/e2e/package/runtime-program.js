/** Drives one store on any runtime. Each line of input is a step and its arguments, and is answered by one line. */
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { isMainThread, parentPort, Worker } from 'node:worker_threads';
import { connect, open } from 'coterie';

const MEGABYTE = 1_000_000;
let store;
let worker;

const STEPS = {
  async open(directory, options) {
    store = await open(directory, options);
  },
  close: () => store.close(),
  increment: (key) => store.increment(key),
  /** Resolves with the error code of each function that writes without `tx`, and then with the sum of five deposits. */
  async callWithoutTx() {
    const putAfterRead = async (tx) => {
      await tx.get('k');
      return store.put('k', '');
    };
    const putInLock = (tx) => store.lock('lock', () => putAfterRead(tx));
    const bodies = [() => store.put('k', ''), async () => store.queue('q').add(1), putAfterRead, putInLock];
    const codes = await Promise.all(bodies.map((body) => store.transact(body).catch(({ code }) => code)));
    const deposit = (tx) =>
      ['sum'].forEach(async (key) => {
        await tx.get('k');
        tx.put(key, String(((await store.get(key))?.json() ?? 0) + 1));
      });
    await Promise.all(Array.from({ length: 5 }, () => store.transact(deposit)));
    return [...codes, (await store.get('sum')).json()];
  },
  async putMegabytes(count) {
    for (let at = 0; at < count; at += 1) await store.put(`large/${at}`, new Uint8Array(MEGABYTE).fill(at));
  },
  async countMegabytes() {
    let count = 0;
    for await (const { keyText, value } of store.range({ prefix: 'large/' }))
      if (value.length === MEGABYTE && keyText === `large/${value.at(-1)}`) count += 1;
    return count;
  },
  async incrementRemotely(endpoint, key) {
    const client = connect(endpoint);
    return await client.increment(key).finally(() => client.close());
  },
  async inWorker(...step) {
    worker ??= new Worker(new URL(import.meta.url));
    worker.postMessage(step);
    const [reply] = await once(worker, 'message');
    if ('code' in reply) throw reply;
    return reply.result;
  },
  async terminateWorker() {
    await worker.terminate();
  },
};

function perform([name, ...values]) {
  return STEPS[name](...values).then(
    (result) => ({ result }),
    ({ code = 'error', message }) => ({ code, message }),
  );
}

if (isMainThread) {
  for await (const line of createInterface({ input: process.stdin }))
    console.log(JSON.stringify(await perform(JSON.parse(line))));
} else parentPort.on('message', async (step) => parentPort.postMessage(await perform(step)));
