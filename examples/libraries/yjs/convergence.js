/** Checks that, some time after the last fault, three editors have the same text and see exactly each other online. */
import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import { explore } from '../explore.js';

const EDITORS = ['alice', 'bob', 'carol'];
const SERVER = new URL('src/server.js', import.meta.resolve('@y/websocket-server/package.json'));

await explore({}, async ({ start, healed }) => {
  await start('server', SERVER, { env: { HOST: '0.0.0.0', PORT: 1234 } });
  const env = { SERVER_URL: 'ws://server:1234', PORT: 8080 };
  for (const name of EDITORS) await start(name, new URL('editor.js', import.meta.url), { env });
  await healed();
  await setTimeout(180_000); // much longer than the 30 seconds after which a silent connection or peer is given up
  const views = await Promise.all(EDITORS.map(async (name) => (await fetch(`http://${name}:8080`)).json()));
  assert.ok(!views.some(({ isConnecting }) => isConnecting), 'an editor is still connecting');
  for (const { text, online } of views) {
    assert.equal(text, views[0].text, 'the texts differ');
    assert.deepEqual(online, EDITORS, 'the list of those online is wrong');
  }
});
