import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { type EtcdServer, serveEtcd } from '../../../src/store/server/etcd.ts';
import { startMember } from '../../../src/store/server/member/start-member.ts';
import { Etcd, isEtcdMissing, runEtcdctl } from '../../support/servers/etcd.ts';
import { until } from '../../support/until.ts';

/** `etcdctl lease …` must print the same output for Coterie and for etcd. */
describe('leases, compared with a real etcd', { skip: isEtcdMissing }, () => {
  let etcd: Etcd;
  let ours: EtcdServer;
  let stop: () => Promise<void>;
  before(async () => {
    etcd = await Etcd.start();
    const directory = await mkdtemp(join(tmpdir(), 'coterie-lease-'));
    const member = await startMember({ name: 'a', directory, cluster: null });
    ours = await serveEtcd({ member, host: '127.0.0.1', port: 0 });
    stop = async () => {
      await ours.close();
      await member.close();
      await rm(directory, { recursive: true });
    };
  });
  after(async () => {
    await stop();
    await etcd.stop();
  });

  async function agree(ask: (etcdctl: Etcdctl) => Promise<string>): Promise<string> {
    const [theirs = '', answer] = await Promise.all(
      [etcd.address, ours.address].map((address) => ask(etcdctl(address))),
    );
    assert.equal(answer, theirs);
    return theirs;
  }

  it('lease grant, attach, TTL, keep-alive, list and revoke match etcd', async () => {
    const story = await agree(async (ctl) => {
      const granted = await ctl('lease', 'grant', '100');
      const [, id = ''] = granted.split(' ');
      const said = [granted, await ctl('lease', 'list')];
      for (const key of ['b', 'a']) said.push(await ctl('put', key, 'v', `--lease=${id}`));
      said.push(await ctl('lease', 'timetolive', id), await ctl('lease', 'keep-alive', '--once', id));
      said.push(await ctl('put', 'a', 'v'), await ctl('lease', 'timetolive', '--keys', id));
      said.push(await ctl('lease', 'revoke', id), await ctl('get', '', '--prefix', '--keys-only'));
      for (const what of ['revoke', 'timetolive', 'keep-alive']) said.push(await ctl('lease', what, id));
      said.push(await ctl('put', 'a', 'v', `--lease=${id}`), await ctl('del', 'a'));
      return said.join('').replaceAll(id, 'ID');
    });
    assert.match(story, /lease ID granted with TTL\(100s\), remaining\(.*s\), attached keys\(\[b\]\)/);
  });

  it('TTLs that are too short are raised, and TTLs that are too long are refused, as in etcd', async () => {
    await agree(async (ctl) => {
      const said = [];
      for (const seconds of ['1', '0', '9000000000', '9000000001']) said.push(await ctl('lease', 'grant', seconds));
      return said.join('').replaceAll(/lease [0-9a-f]+/g, 'lease ID');
    });
  });

  it('the keys of an unrenewed lease are deleted after its TTL, and not before', async () => {
    await Promise.all(
      [etcd.address, ours.address].map(async (address) => {
        const ctl = etcdctl(address);
        const askedAtMs = performance.now();
        const [, id = ''] = (await ctl('lease', 'grant', '6')).split(' ');
        await ctl('put', 'short', 'v', `--lease=${id}`);
        await until(
          async () => (await ctl('get', 'short')) === '' || undefined,
          () => `the key is still there at ${address}`,
        );
        const tookMs = performance.now() - askedAtMs;
        assert(tookMs >= 6_000, `it ended after ${tookMs} ms`);
      }),
    );
  });
});

type Etcdctl = (...words: string[]) => Promise<string>;

/**
 * Returns an etcdctl runner that yields the output or the error text. The exact remaining seconds are not compared,
 * because they depend on timing.
 */
function etcdctl(address: string): Etcdctl {
  return async (...words) => {
    const { stdout, stderr } = await runEtcdctl(address, words);
    const error = stderr
      .split('\n')
      .filter((line) => line.startsWith('Error'))
      .join('\n');
    return `${stdout}${error}`.replace(/remaining\(\d+s\)/, 'remaining(…s)');
  };
}
