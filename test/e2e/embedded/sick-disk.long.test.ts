// Needs its own process: it sets LD_PRELOAD.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HangingDisk, NEEDS_HANGING_DISK } from '../../support/servers/hanging-disk.ts';
import { Subprocess } from '../../support/subprocess.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const PROGRAM = `
  import { once } from 'node:events';
  import { open } from ${JSON.stringify(import.meta.resolve('../../../src/exports/coterie.ts'))};
  const store = await open(process.argv[1], { shared: process.argv[2] === 'true', timeoutMs: 2_000 });
  while (!(await store.put('key', 'before').catch(() => null)));
  console.log('opened');
  await once(process.stdin, 'data');
  const warned = once(process, 'warning');
  await Promise.all([store.put('key', 'first').catch(() => {}), warned]);
  await store.put('key', 'second').catch((error) => console.log(error.code, error.message));
  await store.close();
  process.stdin.destroy();
  console.log('closed');`;

for (const isShared of [false, true]) {
  const store = isShared ? 'a shared store' : 'an embedded store';
  test(`${store} reports its hanging disk, and close() waits for the disk`, NEEDS_HANGING_DISK, async (t) => {
    const [disk, directory] = [new HangingDisk(t), temporaryDirectory(t)];
    const words = ['--input-type=module', '--eval', PROGRAM, directory, `${isShared}`];
    await using program = new Subprocess('program').spawn(process.execPath, words, { stdio: 'pipe' });
    await program.line(/^opened/);
    disk.hang(directory);
    program.child.stdin.write('hanging');
    await program.complaint(/\[diskStalled\].* has held up writes for 4 s/);
    const error = await program.line(/^(unknownOutcome|unavailable)/);
    assert.match(error, new RegExp(`the disk of "${directory}" has held up writes`));
    assert.doesNotMatch(error, /majority|leader/);
    await program.complaint(/\[diskStalled\].* closing has waited 10 s for the disk/);
    assert.doesNotMatch(program.stdout, /closed/);
    disk.recover();
    assert.equal(await program.ended, 0);
    assert.match(program.stdout, /closed/);
  });
}
