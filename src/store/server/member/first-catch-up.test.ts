import { type TestContext, test } from 'node:test';
import { until } from '../../../../test/support/until.ts';
import { put } from '../../machine/requests.ts';
import { replicaName } from '../../sharding/map.ts';
import { GroupReplica } from '../../sharding/shard/replica.ts';
import { enableSharding, LONG_TIMEOUT, serveMembers } from '../served.fixture.ts';
import { probe } from '../services/http/probes.ts';

const GROUP = 2;

/** Makes the replicas of `GROUP` ignore some messages, until the returned function is called. */
function drop(t: TestContext, isDropped): () => void {
  const { onMessage } = GroupReplica.prototype;
  const { mock } = t.mock.method(GroupReplica.prototype, 'onMessage', function (from, message) {
    if (this.machine.shard.group !== GROUP || !isDropped(this.node, message.type)) onMessage.call(this, from, message);
  });
  return () => mock.restore();
}

function readyzSays(member, pattern: RegExp) {
  return until(
    async () => pattern.test((await probe(member, new URL('http://localhost/readyz'))).body) || undefined,
    () => `${pattern} at ${member.name}`,
  );
}

test('readiness waits for a lagging shard replica only after a start, and only if the shard has a leader', async (t) => {
  const served = await serveMembers(['a', 'b', 'c']);
  t.after(() => Promise.all(served.map((one) => one[Symbol.asyncDispose]())));
  await enableSharding(served, ['m']);
  const [slow, other] = served
    .map(({ member }) => member)
    .filter(({ node }) => !node.inspect(replicaName(GROUP)).isLeader);
  const lag = async () => {
    const heal = drop(
      t,
      (node, type) => node === slow.name && ['accept', 'learn', 'snapshot', 'promise'].includes(type),
    );
    await other.call(put(Buffer.from('a'), Buffer.from('v')), LONG_TIMEOUT);
    return heal;
  };

  let heal = await lag();
  await readyzSays(slow, /the replica of group 2 has not caught up/);
  heal();
  await readyzSays(slow, /^ok/);
  heal = await lag();
  await readyzSays(slow, /^ok/);
  heal();

  drop(t, (_node, type) => type !== 'read' && type !== 'consult');
  await readyzSays(other, /^ok/);
});
