import assert from 'node:assert/strict';
import { hostname } from 'node:os';
import { it } from 'node:test';
import { until } from '../../../test/support/until.ts';
import type { Store } from '../../exports/coterie.ts';
import { actionOf, linkTo, visitor } from './console.fixture.ts';

/** Editing keys, revoking leases and naming holders, on every kind of store. Part of `recipesSuite`. */
export function consoleKeyTests(getStore: () => Store): void {
  const visit = visitor(getStore);

  it('the console saves a value only if its key is unchanged, and keeps its lease', async () => {
    const store = getStore();
    await using lease = await store.lease(600);
    await store.put('edited', '{"a":1,"b":2}', { lease });
    const form = await visit(linkTo(await visit('key?key=edited'), 'Edit'));
    await store.put('edited', '{"a":1,"b":3}', { lease });
    const conflict = await visit(actionOf(form), 'POST', '{"a":1,"b":4}');
    assert.equal(conflict.status, 409);
    assert.match(conflict.markup, /<textarea[^>]*>\n\{&quot;a&quot;:1,&quot;b&quot;:4\}</);
    assert.equal((await store.get('edited'))?.valueText, '{"a":1,"b":3}');
    assert.equal((await visit(actionOf(conflict), 'POST', '{"a":1,"b":4}')).status, 303);
    const repeated = await visit(actionOf(conflict), 'POST', '{"a":1,"b":4}');
    assert.match((await visit(String(repeated.headers['location']))).markup, /edited<.* already has this value/);
    const saved = await store.get('edited');
    assert.deepEqual([saved?.valueText, saved?.lease], ['{"a":1,"b":4}', lease.id]);
    assert.match((await visit('key?key=edited')).markup, /<del>.*?b&quot;: 3<.*?<ins>.*?b&quot;: 4</);
    await store.delete('edited');
    assert.match((await visit(actionOf(conflict), 'POST', 'mine')).text, /was deleted .* mine /);
    assert.equal(await store.get('edited'), null);
  });

  it('the console revokes a lease only if its keys match those that the user confirmed', async () => {
    const store = getStore();
    await using lease = await store.lease(600);
    await store.put('revoked/a', '', { lease });
    const asked = await visit(linkTo(await visit(`lease?id=${BigInt.asUintN(64, lease.id).toString(16)}`), 'Revoke'));
    assert.match(asked.text, /deletes the key below.* revoked\/a /);
    await store.put('revoked/b', '', { lease });
    const again = await visit(actionOf(asked), 'POST');
    assert.match(again.text, /Not revoked.* deletes the 2 keys below.* revoked\/b /);
    assert.equal((await visit(actionOf(again), 'POST')).status, 303);
    assert.equal(await store.count({ prefix: 'revoked/' }), 0);
    assert.equal((await visit(actionOf(again), 'POST')).status, 404);
  });

  it('the console does not offer to revoke a TTL deadline as if it were a lease', async () => {
    const store = getStore();
    await store.put('expiring', '', { ttlMs: 600_000 });
    const { lease } = await store.get('expiring');
    const query = `?id=${BigInt.asUintN(64, lease).toString(16)}`;
    const isDeadline = lease < 0n;
    assert.match((await visit(`lease${query}`)).text, isDeadline ? /expiring This is the deadline/ : /Revoke this/);
    assert.equal((await visit(`revoke${query}`)).status, isDeadline ? 403 : 200);
    await store.delete('expiring');
  });

  it("the console shows the processes in a semaphore and an election, without changing the candidate's value", async () => {
    const store = getStore();
    const here = `pid ${process.pid} on ${hostname()}`;
    const semaphore = store.semaphore('named/permits', 2);
    await using _first = await semaphore.acquire({ ttlSeconds: 600 });
    await using _second = await semaphore.acquire({ ttlSeconds: 600 });
    await using _term = await store.elect('named/office', { ttlSeconds: 600 });
    await until(
      async () => !(await visit('locks?name=named/office')).text.includes('not recorded') || undefined,
      () => "the record of the candidate's process",
    );
    assert.match(
      (await visit('locks?name=named/permits')).text,
      new RegExp(`holder \\w+ ${here} .* holder \\w+ ${here} `),
    );
    const { text } = await visit('locks');
    assert.match(text, new RegExp(`named/office .* 0 ${here} named/permits .* 0 ${here} and 1 more `));
    assert.doesNotMatch(text, /candidate/);
    assert.equal(await store.count({ prefix: 'named/office' }), 1);
    for await (const leader of store.leaders('named/office')) return assert.equal(leader?.valueText, '');
  });
}
