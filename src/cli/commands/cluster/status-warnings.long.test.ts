import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { until } from '../../../../test/support/until.ts';
import { VERSION } from '../../../kernel/version.ts';
import { CertificateAuthority } from '../../../store/admin/certificate-authority.ts';
import { put } from '../../../store/machine/requests.ts';
import { directoryWithoutRetention } from '../../../store/server/maintenance/retention.fixture.ts';
import { loadSecurity } from '../../../store/server/security.ts';
import {
  enableSharding,
  LONG_TIMEOUT,
  type Served,
  serveMember,
  serveMembers,
} from '../../../store/server/served.fixture.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

async function statusOf({ address }: Served, ...flags: string[]): Promise<string> {
  return (await runRecorded(['status', '--endpoints', address, ...flags])).stdout;
}

async function pageOf({ monitor, member }: Served): Promise<string> {
  return String((await monitor.renderPage(member.status(), false, { found: [], unchecked: [] })).body);
}

for (const isSharded of [false, true]) {
  test(`status, the cluster page and the log warn when history is most of a ${isSharded ? 'sharded' : 'single-group'} store`, async (t) => {
    const events: unknown[] = [];
    const directory = await directoryWithoutRetention(t);
    await using served = await serveMember({ directory, onLog: (_, fields) => events.push(fields?.event) });
    if (isSharded) await enableSharding([served], ['m']);
    assert.doesNotMatch(await statusOf(served), /history/);
    for (const key of 'az'.repeat(7))
      await served.member.call(put(Buffer.from(key), new Uint8Array(1e6)), LONG_TIMEOUT);
    await served.monitor.checkWarnings();
    await served.monitor.checkWarnings();
    assert.equal(events.filter((event) => event === 'mostlyHistory').length, 1);
    assert.match(await statusOf(served), /note: history is most of the store.* 12 MB.*--keep-history 1d/s);
    assert.match(await statusOf(served, '--json'), /"isMostlyHistory": ?true.*"code": ?"mostlyHistory"/s);
    assert.match(await pageOf(served), /History is most of the store.*--keep-history/s);
  });
}

test('status, the page and the metrics show versions and certificate expiry, also after a renewal', async (t) => {
  const directory = temporaryDirectory(t);
  const authority = await CertificateAuthority.open(directory);
  const files = { ca: authority.ca, ...(await authority.issue('member', ['127.0.0.1'], 5)) };
  const endOf = (file: string): number => new X509Certificate(readFileSync(file)).validToDate.getTime();
  await using stack = new AsyncDisposableStack();
  const [a] = (await serveMembers(['a', 'b'], loadSecurity(files))).map((served) => stack.use(served));
  assert(a !== undefined);
  const assertMetrics = async (): Promise<void> => {
    const lines = (await a.monitor.renderMetrics(a.member.status())).split('\n');
    assert(lines.includes(`coterie_build_info{version="${VERSION}"} 1`));
    for (const [kind, file] of Object.entries({ client: files.cert, peer: files.cert, ca: files.ca }))
      assert(
        lines.includes(`coterie_certificate_expiry_timestamp_seconds{kind="${kind}"} ${endOf(file) / 1000}`),
        kind,
      );
  };
  await until(
    async () => (await pageOf(a)).includes('a (peer), b (client, peer)') || undefined,
    () => "the page to show both members' certificates",
  );
  await assertMetrics();
  const tls = ['--ca', files.ca, '--cert', files.cert, '--key', files.key];
  const text = await statusOf(a, ...tls);
  assert.match(text, /VERSION +CERTIFICATES EXPIRE\n.*client [\d-]{10}, peer [\d-]{10}, ca [\d-]{10}\n/);
  assert.match(text, /note: the client certificate of a expires in 4 days.*\n.*a \(peer\), b \(client, peer\)/);

  await authority.issue('member', ['127.0.0.1'], 365);
  await assertMetrics();
  assert.doesNotMatch(await statusOf(a, ...tls), /expires in/);
});
