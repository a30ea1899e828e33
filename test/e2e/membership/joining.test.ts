import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join as pathOf } from 'node:path';
import { test } from 'node:test';
import type { MemberStatus } from '../../../src/store/api/member-status.ts';
import { join } from '../../../src/store/embedded/member/join.ts';
import { serveEtcd } from '../../../src/store/server/etcd.ts';
import { FakeMember } from '../../../src/store/server/member/fake-member.fixture.ts';

/**
 * A member of a new cluster. A cluster gets its id when its first command is chosen, and that command may be the join.
 */
class Beginning extends FakeMember {
  override standing: Partial<MemberStatus> = { clusterId: 0n };

  override async changeMembers(): Promise<null> {
    const learner = { id: 1n, name: 'd', peerAddress: '127.0.0.1:1', clientAddress: '', learner: true };
    this.standing = { clusterId: 0xabcn, members: [...this.status().members, learner] };
    return null;
  }
}

test('a member that joins a cluster before its id is chosen gets that id', async (t) => {
  const server = await serveEtcd({ member: new Beginning(), host: '127.0.0.1', port: 0 });
  const directory = await mkdtemp(pathOf(tmpdir(), 'coterie-joining-'));
  t.after(async () => {
    await server.close();
    await rm(directory, { recursive: true });
  });
  const joined = await join({
    access: {},
    ...{ through: [server.address], directory, name: 'd', peer: { host: '127.0.0.1', port: 1 } },
    ...{ replaces: null, isReserved: true, onLost: () => {} },
  });
  assert.equal(joined.clusterId, 'abc');
});
