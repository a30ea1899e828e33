/** Checks `retries`: the server gets every message at least once, and none before its predecessor. */
import assert from 'node:assert/strict';
import { explore } from '../explore.js';

const faultKinds = ['pauses', 'drops', 'duplicates', 'reordering', 'delays', 'partitions', 'clocks'];

await explore({ faultKinds }, async ({ start, output }) => {
  await start('server', new URL('server.js', import.meta.url), { env: { PORT: 3000 } });
  const sender = await start('sender', new URL('sender.js', import.meta.url), {
    env: { SERVER_URL: 'http://server:3000' },
  });
  await sender.exited;
  const received = new Set(output('server').flatMap(({ text }) => text.match(/^message.*/) ?? []));
  assert.deepEqual(
    [...received],
    Array.from({ length: 50 }, (_, index) => `message ${index}`),
  );
});
