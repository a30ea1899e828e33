/** Runs the recipes of the guide's page on scheduling, as the page shows them, and checks what a fan-out has added. */
import assert from 'node:assert/strict';
import { stripTypeScriptTypes } from 'node:module';
import { blocksOf } from '../support/page.ts';
import { read } from './pages.ts';

const AsyncFunction = (async () => {}).constructor;

/** Returns the JavaScript of the example that declares the constant `name`. */
export function exampleWith(name: string, page: string = 'docs/guide/scheduling-jobs.md'): string {
  const block = blocksOf(read(page)).find(({ text }) => text.includes(`const ${name} =`));
  assert(block !== undefined, `no example declares ${name}`);
  return stripTypeScriptTypes(block.text);
}

/** Starts a worker, and resolves with the recipe's `publish`, `fanOut` and `fanningOut`. */
export const startFanOut = AsyncFunction('store', `${exampleWith('fanOut')}; return { publish, fanOut, fanningOut };`);

export const subscriberKey = (index: number): string => `subscribers/${String(index).padStart(4, '0')}`;

/** Subscribes the even numbers. The odd ones are left to `churn`. Resolves with the keys. */
export async function subscribe(store, count: number): Promise<string[]> {
  const keys = Array.from({ length: count }, (_, index) => subscriberKey(2 * index));
  await store.transact((tx) => {
    for (const key of [...keys, 'subscribers.', 'subscribers0']) tx.put(key, '');
  });
  return keys;
}

/** Adds or removes a subscriber between the lasting ones. */
export async function churn(store, count: number, step: number): Promise<void> {
  const key = subscriberKey(2 * ((37 * (step >> 1)) % count) + 1);
  await (step % 4 === 3 ? store.delete(key) : store.put(key, ''));
}

/** Each lasting subscriber must have every event once and in order, and any other some of them. */
export async function checkDeliveries(store, lasting: readonly string[], events: readonly string[]): Promise<void> {
  const jobs = await Array.fromAsync(store.queue('deliveries').list('waiting'));
  const byGroup = Map.groupBy(jobs, ({ group }) => group);
  const eventsOf = (group: string) => (byGroup.get(group) ?? []).map(({ value }) => value);
  for (const group of lasting) assert.deepEqual(eventsOf(group), events, group);
  for (const group of byGroup.keys()) {
    assert.match(group, /^subscribers\//);
    const got = eventsOf(group);
    assert.deepEqual(
      got,
      events.filter((event) => got.includes(event)),
      group,
    );
  }
  assert.equal(await store.count({ prefix: 'cursors/' }), 0);
  assert.deepEqual(await store.queue('fan-out').counts(), { waiting: 0, delayed: 0, active: 0, failed: 0 });
}
