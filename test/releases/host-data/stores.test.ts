/** A store's replicas run the same code as a user's, so they pass through the migration of the six-argument `Replica`. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { Learner } from '../../../src/replication/learner.ts';
import { isObsoleteRecord, upgradeRecord, upgradeRows } from '../../../src/replication/older-data.ts';
import { Replica } from '../../../src/replication/replica.ts';
import { startMember } from '../../../src/store/server/member/start-member.ts';
import { unpack } from '../archives.ts';

for (const commit of ['d408555', 'bb9b3f3', '822f9756'] as const) {
  test(`the Replica migration changes nothing in a store of ${commit}, and reads only one row`, async (t) => {
    const onRecord = t.mock.method(Replica.prototype, 'onRecord');
    const reads: string[] = [];
    // Any other use of the storage throws.
    t.mock.method(Learner.prototype, 'migrateRows', function () {
      const get = (key: string) => {
        reads.push(key);
        return this.storage.get(key);
      };
      assert.equal(upgradeRows({ get }), 0);
    });
    const directory = join(await unpack(t, commit, 'one-member'), 'a');
    await (await startMember({ name: 'a', directory, cluster: null })).close();

    assert.deepEqual(reads, ['p']);
    assert(onRecord.mock.callCount() > 0);
    for (const { arguments: given, this: replica } of onRecord.mock.calls) {
      const [record] = given;
      assert.equal(isObsoleteRecord(record), false);
      assert.equal(upgradeRecord(record), record);
      assert.equal(replica.learner.sessions.limits.sessionsMax, replica.limits.sessionsMax);
    }
  });
}
