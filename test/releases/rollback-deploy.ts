/**
 * One deploy of `test/e2e/upgrades/rollback.test.ts`: opens a directory, checks what earlier deploys have written, writes more,
 * and then closes the store or kills itself. The ledger, a file outside the directory, says what the store must hold.
 *
 *     node test/releases/rollback-deploy.ts '{ "checkout", "directory", "ledger", "options", "ending" }'
 */
import assert from 'node:assert/strict';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { describeKeys } from './contents.ts';
import { CONTENTS, hasFlushStamp } from './rollback-contents.ts';

const { checkout, directory, ledger, options, ending } = JSON.parse(process.argv[2]);
const version = Number(JSON.parse(readFileSync(join(checkout, 'package.json'), 'utf8')).version.split('.')[1]);
const before = existsSync(ledger) ? JSON.parse(readFileSync(ledger, 'utf8')) : { deploys: 0, unverified: [] };

const { open } = await import(pathToFileURL(join(checkout, 'src/exports/coterie.ts')).href);
const foundFlushStamp = hasFlushStamp(directory);
const store = await open(directory, options);
const deploy = { version, checkout, store, directory, foundFlushStamp };
if (before.deploys > 0) assert.deepEqual(await describeKeys(store), before.keys);

const unverified = [];
for (const { name, prefix } of before.unverified) {
  const { verify, verifiedSince = 0 } = CONTENTS[name];
  if (version >= verifiedSince) await verify(store.namespace(prefix), deploy);
  else unverified.push({ name, prefix });
}

if (ending !== 'verify') {
  for (const [name, { write, writtenSince = 0 }] of Object.entries(CONTENTS)) {
    if (version < writtenSince) continue;
    const prefix = `${name}-${before.deploys}/`;
    await write(store.namespace(prefix), deploy);
    unverified.push({ name, prefix });
  }
}
writeFileSync(ledger, JSON.stringify({ deploys: before.deploys + 1, keys: await describeKeys(store), unverified }));
if (ending === 'kill') process.kill(process.pid, 'SIGKILL');
await store.close();
