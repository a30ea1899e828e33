import assert from 'node:assert/strict';
import { test } from 'node:test';
import { embeddedModuleUrl, embedModule, formatLink, isEmbedded, NO_LINK, parseLink, titleOf } from './run-link.ts';

test('a link brings a module with those that it imports, and takes the kernel from the site on which it is opened', async () => {
  const files: Readonly<Record<string, string>> = {
    'own/lock/naive.js':
      "import { one } from './spec.js'; import { only } from '../only.js'; export const grüße = one === only && one;",
    'own/lock/spec.js': "export { only as one } from '../only.js';",
    'own/only.js': "import { print } from '../src/exports/kernel.ts'; export const only = [print(1)];",
  };
  const run = await embedModule('own/lock/naive.js', async (file) => files[file] ?? assert.fail(file));
  assert(isEmbedded(run));
  assert.equal(titleOf(run), 'naive');
  const { grüße } = await import(await embeddedModuleUrl(run, new URL('../../', import.meta.url).href));
  assert.deepEqual(grüße, ['1']);
});

test('modules that import one another stay where they are', async () => {
  await assert.rejects(
    embedModule('own/a.js', async () => "import './b.js'; import './a.js';"),
    /has circular imports/,
  );
});

test('a damaged link says so', async () => {
  const link = await formatLink({ ...NO_LINK, trace: 'a trace '.repeat(100) });
  const fields = ['edits=4:%E0', 'seed=abc', 'step='].map((field) => `#run=paxos&${field}`);
  for (const damaged of [link.slice(0, -6), `${link}!`, '#trace=AAAA', '#run=100%', ...fields])
    await assert.rejects(parseLink(damaged), /The link is damaged or incomplete/, damaged);
});
