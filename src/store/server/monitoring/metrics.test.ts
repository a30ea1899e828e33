import assert from 'node:assert/strict';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { until } from '../../../../test/support/until.ts';
import { put } from '../../machine/requests.ts';
import { LONG_TIMEOUT, serveMember } from '../served.fixture.ts';
import { renderMetrics } from './metrics.ts';

test('label values are escaped, so they cannot inject quotes, series or control characters', async () => {
  await using served = await serveMember();
  const { member, monitor } = served;
  monitor.calls.forPath('/service/a\\"} 1\nforged{b="\u001b[2J');
  const text = renderMetrics(member.status(), monitor);
  assert.ok(text.includes(String.raw`{grpc_method="a\\\"} 1\nforged{b=\"\\`));
  assert.ok(!text.includes('\u001b'));
  const series = /^(?!forged)\w+(\{(\w+="([^"\\]|\\["\\n])*",?)+\})? \S+$/;
  for (const line of text.trimEnd().split('\n')) if (!line.startsWith('# ')) assert.match(line, series);
});

/** etcd's alert `etcdDatabaseHighFragmentationRatio` fires if this is below a half. */
function shareInUse({ member, monitor }) {
  const text = renderMetrics(member.status(), monitor);
  const bytes = (name) => Number(new RegExp(`^etcd_mvcc_db_total_size_${name} (.*)`, 'm').exec(text)[1]);
  return bytes('in_use_in_bytes') / bytes('in_bytes');
}

test('after a compaction and a restart, the in-use size metric is under half the total size, and over 90% once defragmented', async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'coterie-metrics-'));
  {
    await using served = await serveMember({ directory: directory.path });
    const { member } = served;
    const write = (value) => member.call(put(Buffer.from('key'), value), LONG_TIMEOUT);
    for (let count = 0; count < 8; count += 1) await write(Buffer.alloc(500_000));
    await member.reclaim();
    const { revision } = await write(Buffer.of());
    await member.call({ type: 'compact', revision, physical: true }, LONG_TIMEOUT);
    await until(
      () => member.status().storageBytesInUse < 1_000 || undefined,
      () => 'the history stays',
    );
    (await member.pin())[Symbol.dispose](); // flushes
  }
  await using served = await serveMember({ directory: directory.path });
  assert(shareInUse(served) < 0.5, `${shareInUse(served)} is in use`);
  await served.member.reclaim();
  assert(shareInUse(served) > 0.9 && shareInUse(served) <= 1, `${shareInUse(served)} is in use`);
  assert(served.member.status().storageBytesInUse < 1_000, 'the status counts only keys and values, as the quota does');
});
