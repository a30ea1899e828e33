/** Runs the commands and the program of the guide to reports. */
import assert from 'node:assert/strict';
import { symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { z } from 'zod';
import { connect } from '../../src/exports/coterie.ts';
import { shellLine } from '../../src/runtimes/host/shell/words.ts';
import { LONG_TIMEOUT, serveMember } from '../../src/store/server/served.fixture.ts';
import { codeOf, promisedOutput } from '../manual/pages.ts';
import { execute } from '../support/command.ts';
import { MAIN } from '../support/paths.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { PACKAGES, skip } from './packages.ts';

const PAGE = 'docs/guide/postgres.md';

test('the report joins two collections as they were at the backup', { skip }, async (t) => {
  await using served = await serveMember();
  await using store = connect(served.address, LONG_TIMEOUT);
  const customers = store.collection('customers/', z.object({ country: z.string() }));
  const Order = z.object({ customer: z.string(), cents: z.number() });
  const orders = store.collection('orders/', Order, { indexes: { customer: { fields: ['customer'] } } });
  for (const [key, country] of Object.entries({ ada: 'UK', bob: 'UK', eve: 'FR' }))
    await customers.put(key, { country });
  for (const [customer, cents] of Object.entries({ ada: 1_000, bob: 250, eve: 700 }))
    await orders.put(`order of ${customer}`, { customer, cents });

  const cwd = temporaryDirectory(t);
  symlinkSync(PACKAGES, join(cwd, 'node_modules'));
  const run = async (commands: readonly string[]): Promise<void> => {
    const script = [`coterie() { ${shellLine([process.execPath, MAIN])} "$@"; }`, ...commands].join('\n');
    const { code, stderr } = await execute('sh', ['-ec', script], { cwd, env: { COTERIE_ENDPOINTS: served.address } });
    assert.equal(code, 0, stderr);
  };
  const [backup, ...rest] = codeOf(PAGE, 'sh').split('\n');
  await run([backup]);
  await customers.delete('ada');
  await orders.put('later', { customer: 'eve', cents: 1 });
  await run(rest);

  const program = codeOf(PAGE, 'js');
  writeFileSync(join(cwd, 'report.mjs'), program);
  const result = await execute(process.execPath, ['report.mjs'], { cwd });
  assert.deepEqual(result, { code: 0, stdout: promisedOutput(program), stderr: '' });
});
