import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulate } from '../../exports/testing.ts';

test("an exit drops a program's nextTick callbacks, even after a test runner restores the real nextTick", async () => {
  const before = Object.getOwnPropertyDescriptor(process, 'nextTick');
  const running = simulate({ seed: 1, members: 0, faults: [] }, async ({ run }) => {
    let hasTicked = false;
    const exiting = run('web', async () => {
      process.nextTick(() => {
        hasTicked = true;
      });
      process.exit(1);
    });
    await assert.rejects(exiting, { exitCode: 1 });
    assert.equal(hasTicked, false);
  });
  process.nextTick = before?.value;
  await running;
  assert.deepEqual(Object.getOwnPropertyDescriptor(process, 'nextTick'), before);
});
