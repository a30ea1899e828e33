import { test } from 'node:test';
import { eventually } from '../../../../test/support/until.ts';
import { enableSharding, serveMember } from '../served.fixture.ts';
import { CHECKS_TO_LOG } from './finding-log.ts';

test('the log reports that a shard problem has cleared, even without status requests', async (t) => {
  const events = [];
  await using served = await serveMember({ onLog: (_, fields) => events.push(fields?.code ?? fields?.event) });
  const { member, monitor } = served;
  await enableSharding([served], ['m']);
  const { sharded } = member.keyspace;
  const runJob = sharded.runJob.bind(sharded);
  const blocked = t.mock.method(sharded, 'runJob', async (job, options) => {
    const result = await runJob(job, options);
    return job.type === 'overview' ? { ...result, blockedTransfers: ['the split is blocked'] } : result;
  });
  await eventually(() => member.refresh().then(() => member.status().blockedTransfers !== undefined));
  const logs = (event: string) =>
    eventually(async () => {
      for (let count = 0; count < CHECKS_TO_LOG; count += 1) await monitor.checkWarnings();
      return events.includes(event);
    }, event);
  await logs('blockedTransfer');
  await member.refresh();
  blocked.mock.restore();
  await logs('problemsEnded');
});
