import assert from 'node:assert/strict';
import { test } from 'node:test';
import { leaveLeases } from '../../../../test/support/leases.ts';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { eventually, PATIENCE_MS } from '../../../../test/support/until.ts';
import { runRecorded } from '../../../cli/recorded-terminal.fixture.ts';
import { connect, open } from '../../../exports/coterie.ts';
import { LEASES_WARNING } from '../../api/lease-limit.ts';
import { collectWarnings } from '../../client/kv/warnings.fixture.ts';
import { enableSharding, serveMember } from '../served.fixture.ts';
import { scrape } from './scrape.fixture.ts';

const WARNING = /has 80,000 of at most 100,000 leases.*one long-lived client, or shorter TTLs/s;

for (const isSharded of [false, true]) {
  test(`the log, status, doctor and the page warn about too many leases in a ${isSharded ? 'sharded' : 'single-group'} store`, async (t) => {
    const lines: string[] = [];
    await using served = await serveMember({
      onLog: (line, fields) => fields?.event === 'nearLeaseLimit' && lines.push(line),
    });
    if (isSharded) await enableSharding([served], ['m']);
    await using store = connect(served.address, { timeoutMs: PATIENCE_MS });
    const outputOf = async (...words: string[]) =>
      (await runRecorded([...words, '--endpoints', served.address])).stdout;
    await leaveLeases(store, LEASES_WARNING - 1);
    await served.monitor.checkWarnings();
    assert.deepEqual(lines, []);
    assert.doesNotMatch(await outputOf('status'), /leases/);

    await leaveLeases(store, 1);
    assert.match(await eventually(() => lines[0]), WARNING);
    await eventually(async () => WARNING.test(await outputOf('status')));
    await eventually(async () => WARNING.test(await outputOf('doctor', '--data', temporaryDirectory(t))));
    assert.match(await (await fetch(`http://${served.address}/`)).text(), WARNING);
    assert.equal((await scrape(served.address)).get('coterie_leases'), LEASES_WARNING);
    assert.equal(lines.length, 1);
  });
}

test('an embedded store warns about too many leases, as does each short-lived program that opens it later', async (t) => {
  const warnings = collectWarnings(t);
  const directory = temporaryDirectory(t);
  const takeWarning = () => warnings.splice(0).find(({ code }) => code === 'nearLeaseLimit')?.message;
  {
    await using store = await open(directory, { timeoutMs: PATIENCE_MS });
    await leaveLeases(store, LEASES_WARNING);
    assert.match(await eventually(takeWarning), WARNING);
  }
  for (const shared of [false, true]) {
    await (await open(directory, { shared, timeoutMs: PATIENCE_MS })).close();
    assert.match(takeWarning() ?? '', WARNING, `shared: ${shared}`);
  }
});
