// Needs its own process: `project.ts` makes one project for each process.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { coterie, node, project } from './project.ts';

/** Returns a new copy of the directories that version 0.1 wrote. */
function unpack() {
  const root = mkdtempSync(join(project, 'data-'));
  execFileSync('tar', ['-xzf', join(import.meta.dirname, 'host-data.tgz'), '-C', root, '--strip-components=1']);
  return root;
}

const check = (name, root) => node(join(import.meta.dirname, 'host-data-program.ts'), 'check', name, root);
const passed = (lines = '') => ({ code: 0, output: `${lines}passed\n` });
const directoriesOf = (name, root) => readdirSync(join(root, name)).map((member) => join(root, name, member));

for (const [name, sentence] of Object.entries({
  records: 'a process of a program for 0.1 finds its records and rows, even with the names that a store uses',
  rows: 'a process of a program for 0.1 that has no records finds its rows',
  staged: 'a process of a program for 0.1 finds the rows that it staged and adopted',
  rpc: 'an RpcServer and an RpcClient start on their directories of 0.1',
})) {
  test(sentence, async () => {
    const root = unpack();
    assert.deepEqual(await check(name, root), passed());
    for (const directory of directoriesOf(name, root)) assert.ok(existsSync(join(directory, 'format-2/wal')));
  });
}

test("a program's own replica starts with the state that 0.1 wrote, and restarts", async () => {
  const root = unpack();
  assert.deepEqual(await check('one', root), passed('3 items\n'));
  assert.deepEqual(await check('one', root), passed('4 items\n'));
});

test("a program's three replicas start after `coterie migrate`, and the lagging one catches up", async () => {
  const root = unpack();
  const { code, output } = await coterie('migrate', ...directoriesOf('three', root));
  assert.equal(code, 0, output);
  assert.deepEqual(await check('three', root), passed('3 items\n'));
});

test('an RpcClient keeps the name that it had in 0.1', async () => {
  const root = unpack();
  const wal = join(root, 'rpc/till/wal');
  const namesIn = (file) => readFileSync(join(wal, file), 'latin1').match(/till.[\w-]{16}/g) ?? [];
  const names = () => new Set(readdirSync(wal).flatMap(namesIn));
  const before = names();
  assert.equal(before.size, 1);
  assert.deepEqual(await check('rpc', root), passed());
  assert.deepEqual(names(), before);
});
