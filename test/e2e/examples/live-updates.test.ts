import assert from 'node:assert/strict';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { open } from '../../../src/exports/coterie.ts';
import { Program } from '../../support/program.ts';

const RESET = { event: 'reset', id: '', data: '' };

async function serve(directory: string) {
  const words = ['--conditions=coterie-source', 'examples/live-updates/serve.ts', directory, '0'];
  const program = new Program(process.execPath, words);
  const [, url] = (await program.line(/^open /)).split(' ');
  return { url, program, [Symbol.asyncDispose]: () => program.kill() };
}

/** Reads the first server-sent events, and disconnects. */
async function readEvents(url: string, count: number, lastId?: string) {
  const { body } = await fetch(`${url}events`, { headers: lastId === undefined ? {} : { 'Last-Event-ID': lastId } });
  let text = '';
  for await (const chunk of body.pipeThrough(new TextDecoderStream())) {
    text += chunk;
    if (text.split('\n\n').length > count) break;
  }
  const fieldsOf = (event) => event.split('\n').map((line) => /^(\w+): ?(.*)/.exec(line).slice(1));
  return text.split('\n\n', count).map((event) => Object.fromEntries(fieldsOf(event)));
}

test('the live-updates example resumes from Last-Event-ID, and sends a reset if it cannot', async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'coterie-live-'));
  await using first = await serve(directory.path);
  assert.match(await (await fetch(first.url)).text(), /new EventSource/);
  for (const name of ['pizza', 'soup']) await fetch(`${first.url}votes?name=${name}`, { method: 'POST' });
  const [reset, pizza] = await readEvents(first.url, 2);
  assert.deepEqual([reset, pizza.data], [RESET, '{"name":"pizza","votes":1}']);

  await fetch(`${first.url}votes?name=pizza`, { method: 'DELETE' });
  const [soup, deleted] = await readEvents(first.url, 2, pizza.id);
  assert.deepEqual([soup.data, deleted.data], ['{"name":"soup","votes":1}', '{"name":"pizza","votes":null}']);
  const [signature, ...cursor] = pizza.id.split('.');
  for (const lastId of [cursor.join('.'), soup.id.replace(/^[^.]+/, signature)])
    assert.deepEqual(await readEvents(first.url, 1, lastId), [RESET]);
  await first.program.kill();
  assert.equal(first.program.complaints, '');

  {
    await using restarted = await serve(directory.path);
    assert.deepEqual(await readEvents(restarted.url, 1, soup.id), [deleted]);
    await restarted.program.kill();
  }

  const store = await open(directory.path);
  await store.compact((await store.put('other', '')).revision);
  await store.close();
  await using second = await serve(directory.path);
  for (const lastId of [pizza.id, 'malformed'])
    assert.partialDeepStrictEqual(await readEvents(second.url, 2, lastId), [RESET, { data: soup.data }]);
});
