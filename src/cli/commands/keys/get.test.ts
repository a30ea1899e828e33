import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect, op } from '../../../exports/coterie.ts';
import { BackedStore } from '../../../store/facade/backed-store.ts';
import { LONG_TIMEOUT, serveMember } from '../../../store/server/served.fixture.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

test('get prints one revision, although its keys are changed and compacted between its pages', async (t) => {
  await using served = await serveMember();
  await using store = connect(served.address, LONG_TIMEOUT);
  const writeAll = (value: string) =>
    store.commit({ success: Array.from({ length: 40 }, (_, n) => op.put(`k${10 + n}`, value)) });
  const { range } = BackedStore.prototype;
  t.mock.method(BackedStore.prototype, 'range', async function* (...given) {
    for await (const kv of range.apply(this, given)) {
      if (kv.keyText === 'k10') await store.compact((await writeAll('new')).revision);
      yield kv;
    }
  });
  for (const flags of [[], ['--json']]) {
    await writeAll('old');
    const { stdout, stderr } = await runRecorded(['get', 'k', '--prefix', '--endpoints', served.address, ...flags]);
    assert.deepEqual([stderr, stdout.match(/\b(old|new)\b/g)], ['', Array(40).fill('new')]);
  }
});
