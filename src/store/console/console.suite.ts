import assert from 'node:assert/strict';
import { it } from 'node:test';
import { op, type Store } from '../../exports/coterie.ts';
import { prefixOf } from '../client/kv/scope.ts';
import { failJob, linkTo, visitor } from './console.fixture.ts';
import { queueTests } from './queues.suite.ts';

/** The console's pages on every kind of store. Part of `recipesSuite`. */
export function consoleTests(getStore: () => Store): void {
  const visit = visitor(getStore);

  queueTests(getStore, visit);

  it('the console pages through keys, searches them, and shows history across a deletion', async () => {
    const store = getStore();
    await store.commit({ success: Array.from({ length: 52 }, (_, at) => op.put(`shown/a/${100 + at}`, `v${at}`)) });
    await store.put('shown/b', 'one');
    await store.put('shown/b', 'two');
    await store.delete('shown/b');
    await store.put('shown/b', 'three');
    const first = await visit('keys?prefix=shown/');
    assert.match(first.text, /a\/ 53 keys with this prefix.* shown\/a\/149 v49 /);
    const second = await visit(linkTo(first, 'Next page'));
    assert.deepEqual(second.text.match(/shown\/\S+/g), ['shown/a/150', 'shown/a/151', 'shown/b']);
    const found = await visit('keys?prefix=shown/&contains=51');
    assert.deepEqual(found.text.match(/shown\/\S+/g), ['shown/a/151']);
    assert.match((await visit(linkTo(second, 'shown/b'))).text, /History.* 1 three .* deleted .* 2 two .* 1 one /);
    await store.delete({ prefix: 'shown/' });
  });

  it('the console finds the history of a key that existed for one revision, long ago', async () => {
    const store = getStore();
    await store.put('brief/key', 'short-lived');
    await store.delete('brief/key');
    for (let at = 0; at < 70; at += 1) await store.put('brief/other', '');
    assert.match((await visit('key?key=brief/key')).text, /History.* deleted .* 1 short-lived /);
    await store.delete({ prefix: 'brief/' });
  });

  it("the console's home page shows the cluster, or in a namespace only that namespace's overview", async () => {
    const [cluster, overview] = [/ Members .* leader /, /only the keys of this namespace/];
    const isNamespace = prefixOf(getStore()).length > 0;
    const { text } = await visit('./');
    assert.match(text, isNamespace ? overview : cluster);
    assert.doesNotMatch(text, isNamespace ? /leader|Members/ : overview);
  });

  it('the console shows and retries a failed job, and shows crons, locks and leases', async () => {
    const store = getStore();
    await failJob(store, 'shown/mail', 'job 1', { to: 'ada' }, 'no such mailbox');
    const failed = await visit(linkTo(await visit('queues?prefix=shown'), 'shown/mail'));
    assert.match(failed.text, /failed 1 .*job 1 .*ada.* no such mailbox Stack trace Error: no such mailbox at /);
    const retry = /action="(action\?do=retry[^"]*)"/.exec(failed.markup)?.[1]?.replaceAll('&amp;', '&');
    assert.equal((await visit(retry, 'POST')).status, 303);
    assert.equal((await store.queue('shown/mail').get('job 1'))?.state, 'waiting');
    await store.delete({ prefix: 'queue/shown' });

    const cron = await store.cron('shown', '0 0 0 1 1 * 2199', async () => {});
    assert.match((await visit('crons?prefix=shown')).text, /shown 0 0 0 1 1 \* 2199 UTC 2199-01-01 00:00:00 UTC/);
    await cron.close();
    assert.equal((await visit('action?do=remove&name=shown', 'POST')).status, 303);
    assert.match((await visit('crons?prefix=shown')).text, /No crons/);

    await using term = await store.elect('shown/lock', { value: 'me', ttlSeconds: 600 });
    await using lease = await store.lease(600);
    const id = BigInt.asUintN(64, lease.id).toString(16);
    await store.put(`shown/lock/${id}`, '', { lease });
    const locks = await visit('locks');
    assert.match(locks.text, new RegExp(`shown/lock [\\da-f]{16} ${term.token.toLocaleString('en')} 1 `));
    assert.match((await visit(linkTo(locks, 'shown/lock'))).text, new RegExp(`holder .* me waiter 1 0*${id} `));
    assert.match((await visit('leases')).text, /\d leases/);
    assert.match((await visit(`lease?id=${id}`)).text, new RegExp(`TTL 10 min keys 1 Key shown/lock/${id}`));
  });
}
