// Needs its own process: it changes the process's user.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, realpathSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../test/support/temporary-directory.ts';
import { skipUnless } from '../../../test/support/tools.ts';
import { open } from '../../exports/coterie.ts';
import { runRecorded } from '../recorded-terminal.fixture.ts';

const [OLD_UID, NEW_UID] = [54_321, 54_322];
const skip = skipUnless(process.getuid?.() === 0, 'needs root');

async function asNewUser(action) {
  process.seteuid(NEW_UID);
  try {
    return await action();
  } finally {
    process.seteuid(0);
  }
}

const openAndClose = (directory, options) =>
  open(directory, options).then(
    (store) => store.close().then(() => 'opened'),
    ({ code, message }) => `${code}: ${message}`,
  );

test('every way to open a store reports that its directory belongs to another user', { skip }, async (t) => {
  const parent = realpathSync(temporaryDirectory(t));
  const [data, link] = [join(parent, 'my data'), join(parent, 'link')];
  const shell = (line) => execFileSync('sh', ['-c', line], { cwd: data });
  chmodSync(parent, 0o777);
  mkdirSync(data);
  symlinkSync(data, link);
  const ways = {
    shared: () => openAndClose(link, { shared: true }),
    data: async () => (await runRecorded(['get', 'key', '--data', link])).stderr,
    plain: () => openAndClose(link),
    from: async () => (await runRecorded(['backup', join(parent, 'backup'), '--from', link])).stderr,
  };
  const assertAdvice = (message) => assert.match(message, /run as uid \d+$|Run as the user who owns the store's files/);
  // The other user may be unable to read this checkout, so root loads the code.
  for (const way of Object.values(ways)) await way();

  shell(`chown ${OLD_UID} sockets`);
  assertAdvice(await ways.shared());
  shell(`chown -R ${OLD_UID} .`);
  assertAdvice(await ways.shared());

  for (const modes of ['chmod 700 .', 'chmod 777 . && chmod 644 identity.json', 'chmod -R a+rX .']) {
    shell(modes);
    for (const way of Object.values(ways)) assertAdvice(await asNewUser(way));
    shell(`chown -R ${OLD_UID} .`);
  }

  // As under a Kubernetes fsGroup, the files are accessible. Only shared mode requires owning them.
  shell('chmod -R a+rwX .');
  for (const way of [ways.shared, ways.data]) assertAdvice(await asNewUser(way));
});

test("a new store in another user's directory is refused", { skip }, async (t) => {
  const parent = temporaryDirectory(t);
  chmodSync(parent, 0o755);
  for (const shared of [false, true]) {
    await openAndClose(join(parent, 'own'), { shared }); // loads the code
    assert.match(await asNewUser(() => openAndClose(join(parent, 'new'), { shared })), /can write to$/);
  }
  assert.equal(existsSync(join(parent, 'new')), false);
});

/** Creates a store in `data`, and a shell that runs in its parent. */
async function storeWithShell(t) {
  const parent = realpathSync(temporaryDirectory(t));
  const data = join(parent, 'data');
  chmodSync(parent, 0o777);
  for (const shared of [false, true]) await openAndClose(data, { shared }); // also loads the code
  return { parent, data, shell: (line) => execFileSync('sh', ['-c', line], { cwd: parent }) };
}

test("if only some files are another user's, the error does not advise a repair", { skip }, async (t) => {
  const { data, shell } = await storeWithShell(t);
  for (const [files, code] of [
    ['wal/*', 'walWrite'],
    ['storage/*.mdb', 'storageOpen'],
    ['peers.json', 'directoryUnusable'],
  ]) {
    if (files === 'peers.json') shell('touch data/peers.json && chmod 600 data/peers.json');
    shell(`chown -R ${NEW_UID} data && chown ${OLD_UID} data/${files}`);
    for (const shared of [false, true]) {
      const outcome = await asNewUser(() => openAndClose(data, { shared }));
      assert.ok(outcome.startsWith(`${code}: `) && outcome.includes('chown -R'), outcome);
      assert.doesNotMatch(outcome, /free some space|restore|replace/);
    }
  }
});
