// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { execute } from '../../../test/support/command.ts';
import { temporaryDirectory } from '../../../test/support/temporary-directory.ts';

/**
 * The young generation is large enough for all garbage of one open and close, so that no collection hides any of it.
 */
const NODE_FLAGS = ['--no-warnings', '--expose-gc', '--min-semi-space-size=64', '--max-semi-space-size=64'];
const BUFFER_BYTES_MAX = 512 * 1024;

// The allocator keeps the memory of large buffers even after a garbage collection, which looks like a leak.
test('opening and closing a small store leaves no large buffer to the garbage collector', async (t) => {
  const program = `
    import { mock } from 'node:test';
    import { open } from ${JSON.stringify(import.meta.resolve('../../exports/coterie.ts'))};
    const directory = ${JSON.stringify(temporaryDirectory(t))};
    mock.timers.enable({ apis: ['setTimeout'] }); // a slow run would reach the periodic flush, which has buffers too
    async function bytesLeftBy(name) {
      gc();
      gc(); // waits until the first collection has freed its buffers
      const before = process.memoryUsage().arrayBuffers;
      const store = await open(directory + name);
      await store.increment('count');
      await store.close();
      return process.memoryUsage().arrayBuffers - before;
    }
    await bytesLeftBy('/old');
    console.log(JSON.stringify({ reopened: await bytesLeftBy('/old'), created: await bytesLeftBy('/new') }));`;
  const { stdout, stderr } = await execute(process.execPath, [...NODE_FLAGS, '--input-type=module', '--eval', program]);
  assert.equal(stderr, '');
  const { reopened, created } = JSON.parse(stdout);
  assert(reopened < BUFFER_BYTES_MAX && created < BUFFER_BYTES_MAX, `bytes left: ${stdout}`);
});
