// Guard: every round of CI includes this file.
/** Runs an embedded store of the built package on each runtime that the manual lists. */
import assert from 'node:assert/strict';
import { cpSync, mkdirSync, readdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { CHECKED_MS } from '../../../src/store/embedded/lost-directory.fixture.ts';
import { execute } from '../../support/command.ts';
import { ROOT } from '../../support/paths.ts';
import { eventually } from '../../support/until.ts';
import { readmeExample } from '../examples/readme-example.ts';
import { Project, RUNTIMES } from './runtimes.ts';

/** Enough for a flush, and for a second segment of the log. */
const MEGABYTES = 10;

const project = new Project();
const { newPath, env } = project;
before(() => project.install());

function flushOf(directory: string): Promise<boolean> {
  return eventually(() => statSync(join(directory, 'storage/data.mdb')).size > 1_000_000);
}

function describeFiles(directory: string): string[] {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  return names.map((name) => `${name} ${statSync(join(directory, name), { bigint: true }).ctimeNs}`);
}

test('the manual lists these runtimes', () => {
  const page = readFileSync(join(ROOT, 'docs/guide/install.md'), 'utf8');
  const listed = page.match(/\b(Bun|Deno) \d+\.\d+/g);
  assert.deepEqual(new Set(listed), new Set(RUNTIMES.map(({ name }) => name).filter((name) => !/^Node/.test(name))));
});

for (const { name, command, skip } of RUNTIMES) {
  describe(`on ${name}`, { skip }, () => {
    const [file, ...words] = command;

    test('the runtime has that version', async () => {
      const { stdout } = await execute(file, ['--version'], { env });
      assert.ok(/\d[\d.]+/.exec(stdout)?.[0].startsWith(name.split(' ')[1]), stdout);
    });

    test("a transaction refuses its function's writes without tx, and checks its reads", async (t) => {
      const program = project.start(t, command);
      await program.call('open', ':memory:');
      assert.deepEqual(await program.call('callWithoutTx'), [...Array(4).fill('invalidArgument'), 5]);
      await program.call('close');
      await program.end();
    });

    test("the README's example prints what the README shows", async () => {
      const example = await readmeExample();
      const cwd = newPath();
      mkdirSync(cwd);
      writeFileSync(join(cwd, example.file), example.program);
      const result = await execute(file, [...words, example.file], { cwd, env });
      assert.deepEqual(result, { code: 0, stdout: example.shown, stderr: '' });
    });

    test('a store keeps its writes through flushes, a close and a kill', async (t) => {
      const directory = newPath();
      const first = project.start(t, command);
      await first.call('open', directory);
      await first.call('putMegabytes', MEGABYTES);
      await flushOf(directory);
      await first.call('increment', 'count');
      await first.call('close');
      await first.call('open', directory);
      assert.equal(await first.call('increment', 'count'), 2);
      await first.kill();

      const second = project.start(t, command);
      await second.call('open', directory);
      assert.equal(await second.call('increment', 'count'), 3);
      assert.equal(await second.call('countMegabytes'), MEGABYTES);
      await second.call('close');
      assert.equal(await second.end(), '');
    });

    test('two processes share a store, and one takes over when the other is killed', async (t) => {
      const directory = newPath();
      const [owner, other] = [project.start(t, command), project.start(t, command)];
      await owner.call('open', directory, { shared: true });
      await assert.rejects(other.call('open', directory), { code: 'inUse' });
      await other.call('open', directory, { shared: true });
      await other.call('putMegabytes', MEGABYTES);
      await flushOf(directory);
      assert.equal(await owner.call('increment', 'count'), 1);
      assert.equal(await other.call('increment', 'count'), 2);
      await owner.kill();
      assert.equal(await other.call('increment', 'count'), 3);
      assert.equal(await other.call('countMegabytes'), MEGABYTES);
      await other.call('close');
      assert.equal(await other.end(), '');
    });

    test('a store stops when a copy replaces its directory, and does not modify the copy', async (t) => {
      const directory = newPath();
      const { call } = project.start(t, command);
      await call('open', directory);
      await call('increment', 'count');
      renameSync(directory, `${directory}.old`);
      cpSync(`${directory}.old`, directory, { recursive: true, filter: (path) => !statSync(path).isSocket() });
      const copied = describeFiles(directory);
      await sleep(2 * CHECKED_MS); // the log checks half as often as the node
      await assert.rejects(call('increment', 'count'), { message: /was deleted, moved or replaced/ });
      await assert.rejects(call('putMegabytes', MEGABYTES), { message: /was deleted, moved or replaced/ });
      await call('close');
      assert.deepEqual(describeFiles(directory), copied);
    });
  });
}
