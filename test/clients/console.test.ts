/** Runs the manual's own lines for mounting the console in each framework. */

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { createConsole } from '../../src/exports/console.ts';
import { open } from '../../src/exports/coterie.ts';
import { actionOf, send, toForm } from '../../src/store/console/console.fixture.ts';
import { skipWithoutClients } from '../support/tools.ts';

const skip = skipWithoutClients();
const manual = readFileSync(new URL('../../docs/operations/console.md', import.meta.url), 'utf8');

const userOf = async (request) => (request.headers.admin === 'yes' ? { role: 'admin' } : null);

function linesAfter(comment: string): string {
  const lines = new RegExp(`^// ${comment}.*\n((?:[^\`\n].*\n)+)`, 'm').exec(manual)?.[1];
  return (lines ?? assert.fail(`the manual has no lines for ${comment}`)).replace(/^import .*/gm, '');
}

for (const name of ['Express', 'Fastify', 'Hono'])
  for (const hasParsers of [false, true])
    test(`the console works in ${name} ${hasParsers ? 'with' : 'without'} body parsers`, { skip }, async (t) => {
      const { frameworks } = await import('./frameworks.js');
      await using store = await open(':memory:');
      const server = await frameworks[name](hasParsers, (given: object) => {
        const scope = { ...given, store, createConsole, userOf };
        new Function(...Object.keys(scope), linesAfter('Any framework') + linesAfter(name))(...Object.values(scope));
      });
      t.after(() => server.close());
      const origin = `http://127.0.0.1:${server.address().port}`;
      const [base, admin] = [`${origin}/admin/store/`, { admin: 'yes', origin }];
      const post = (target = '', body = '') =>
        send(base + target, { ...admin, 'content-type': 'text/plain' }, 'POST', body);
      assert.equal((await send(`${base}keys`)).status, 403);
      assert.equal((await send(base.slice(0, -1), admin)).headers['location'], './store/');
      assert.match((await send(base, admin)).text, /No problems/);

      const queue = store.queue('mail');
      await queue.add('job');
      const page = await send(`${base}queue?name=mail`, admin);
      assert.doesNotMatch(page.markup, /<form (?![^>]*enctype="text\/plain")[^>]*method="post"/);
      assert.equal((await post('action?do=pause&name=mail')).status, 303);
      assert.equal(await queue.isPaused(), true);

      await store.put('key', 'old');
      const text = ` a=1&b=%41+é\n${'x'.repeat(70_000)}\n`;
      assert.equal((await post(actionOf(await send(`${base}edit?key=key`, admin)), toForm(text))).status, 303);
      assert.equal((await store.get('key'))?.valueText, text);
    });
