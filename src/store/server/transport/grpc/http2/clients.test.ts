// Slow: the quick run omits this file.
/** Interoperability with nghttp2's tools. Go's client is covered by etcdctl.test.ts, and grpc-js by etcd.test.ts. */

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { skipWithout } from '../../../../../../test/support/tools.ts';
import { kvService } from '../../../../api/kv_pb.ts';
import { put } from '../../../../machine/requests.ts';
import { serveEtcd } from '../../../etcd.ts';
import { FakeMember } from '../../../member/fake-member.fixture.ts';
import { message } from './raw-caller.fixture.ts';

const skip = skipWithout('nghttp', 'h2load');

/** Runs a tool that overwrites an existing key and requests its previous value. */
async function putBy(t: TestContext, command: string, value: Buffer): Promise<{ stdout: Buffer; puts: number }> {
  const member = new FakeMember();
  const server = await serveEtcd({ member, host: '127.0.0.1', port: 0 });
  const directory = await mkdtemp(join(tmpdir(), 'coterie-nghttp-'));
  t.after(() => Promise.all([server.close(), rm(directory, { recursive: true })]));
  const request = put(Buffer.from('key'), value, { previous: true });
  await member.call(request);
  const { revision } = member.status();
  const body = join(directory, 'body');
  await writeFile(body, message(kvService.put.request.encode(request)));
  const [tool = '', ...flags] = command.split(' ');
  const words = [
    ...flags,
    '-d',
    body,
    '-H',
    'content-type: application/grpc',
    `http://${server.address}${kvService.put.path}`,
  ];
  const { stdout } = await promisify(execFile)(tool, words, { encoding: 'buffer' });
  return { stdout, puts: member.status().revision - revision };
}

for (const flags of [
  '--padding=255',
  '--continuation',
  '-w 10 -W 12',
  '--trailer=a:b',
  '--header-table-size=0 --encoder-header-table-size=0',
]) {
  test(`nghttp ${flags} sends and gets a long value`, { skip }, async (t) => {
    const value = Buffer.alloc(300_000, 'a long value ');
    const { stdout, puts } = await putBy(t, `nghttp ${flags}`, value);
    assert.equal(puts, 1);
    assert(stdout.includes(value));
  });
}

test('every put from h2load is executed once, with a thousand in flight', { skip }, async (t) => {
  const { stdout, puts } = await putBy(t, 'h2load -n 2000 -c 2 -m 500', Buffer.from('value'));
  assert.match(stdout.toString(), /2000 succeeded/);
  assert.equal(puts, 2_000);
});
