import assert from 'node:assert/strict';
import { join } from 'node:path';
import { before, describe, it } from 'node:test';
import { connect, type Store } from '../../../src/exports/coterie.ts';
import { ownerOf } from '../../../src/runtimes/host/directory/directory.ts';
import { freePorts } from '../../support/ports.ts';
import { TestNode } from '../../support/servers/cluster.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';

describe('the members of a cluster', () => {
  const directory = temporaryDirectory();
  let ports: number[];

  before(async () => {
    ports = await freePorts(12);
  });

  const at = (index: number): string => `127.0.0.1:${ports[index]}`;
  const clusterOf = (names: string): string =>
    [...names].map((name) => `${name}=${at('abcd'.indexOf(name))}`).join(',');

  /** Creates a member with its own data, or with the data of another cluster's member of the same name. */
  function member(name: string, cluster: string, data = 'first'): TestNode {
    const index = 'abcd'.indexOf(name);
    const place = { name, client: at(4 + index), calls: ports[8 + index] ?? 0 };
    return new TestNode(place, join(directory, data, name), ['--cluster', clusterOf(cluster)]);
  }

  async function during<T>(members: readonly TestNode[], use: (store: Store) => Promise<T>): Promise<T> {
    try {
      await Promise.all(members.map((one) => one.start()));
      await using store = connect(
        members.map(({ client }) => client),
        { timeoutMs: PATIENCE_MS },
      );
      return await use(store);
    } finally {
      await Promise.all(members.map((one) => one.kill()));
    }
  }

  /** Waits until every member has recorded its cluster id, which can happen after a write is acknowledged. */
  async function identified(members: readonly TestNode[]): Promise<void> {
    for (const one of members) {
      await until(
        async () => (await ownerOf(one.directory))?.clusterId || undefined,
        () => `${one.name} has noted no id`,
      );
    }
  }

  it('members restart with more entries in --cluster, and keep their cluster id and addresses', async () => {
    const members = [...'abc'].map((name) => member(name, 'abc'));
    const known = await during(members, async (store) => {
      await store.put('key', 'value');
      await identified(members);
      return store.status();
    });
    assert.notEqual(known.clusterId, 0n);
    const longer = [...'abc'].map((name) => member(name, 'abcd'));
    const newcomer = member('d', 'abcd');
    await during(longer, async (store) => {
      await assert.rejects(
        newcomer.start(),
        /member "d" has stopped: it was started for a new cluster "a,b,c,d", but peer "[abc]" in --cluster belongs to another cluster/,
      );
      assert.equal((await store.get('key'))?.valueText, 'value');
      const { clusterId, members: found } = await store.status();
      assert.equal(clusterId, known.clusterId);
      assert.deepEqual(
        found.map(({ name, peerAddress }) => `${name}=${peerAddress}`),
        clusterOf('abc').split(','),
      );
    });
  });

  it("members refuse a peer that has another cluster's data, although all names match", async () => {
    const others = [...'abc'].map((name) => member(name, 'abc', 'second'));
    await during(others, (store) => store.put('key', 'other').then(() => identified(others)));
    const stranger = member('c', 'abc', 'second');
    const { clusterId } = (await ownerOf(stranger.directory)) ?? assert.fail('the stranger has data');
    const own = [...'abc'].map((name) => member(name, 'abc'));
    // creates the cluster if this test runs alone
    await during(own, (store) => store.put('key', 'own').then(() => identified(own)));
    await during(own.slice(0, 2), async (store) => {
      await assert.rejects(
        stranger.start(),
        new RegExp(
          `member "c" has stopped: it has the data of cluster "a,b,c" \\(${clusterId}\\), but peer "[ab]" in --cluster belongs to another cluster\\. ` +
            'Check --data and --cluster\\. Keep all data directories(?!.*empty)',
        ),
      );
      assert.equal((await store.get('key'))?.valueText, 'own');
    });
  });
});
