import assert from 'node:assert/strict';
import { test } from 'node:test';
import { membershipOf } from '../../../replication/membership/membership.ts';
import { serveMember } from '../served.fixture.ts';
import { Monitor } from './monitor.ts';

test('pings that a peer missed while it was down do not count against its new connection', async () => {
  await using served = await serveMember();
  const { member, monitor: real } = served;
  let isConnected = false;
  let tick = () => {};
  const repeat = ({ onInterval }) => {
    tick = onInterval;
    return () => {};
  };
  const host = {
    node: member.name,
    processes: [],
    activity: { repeat },
    inspect: (process: string) => member.node.inspect(process),
    isConnected: () => isConnected,
    isRelayed: () => false,
    sendAsGuest: () => {},
  };
  const learner = { ...member.core.learner, membership: membershipOf([member.name, 'peer']) };
  const replica = () => Object.create(member.core, { learner: { value: learner } });
  const monitor = new Monitor({ ...real.sources, host, replica } as never, false);
  const afterPings = (count: number) => {
    for (let ping = 0; ping < count; ping += 1) tick();
    return monitor.reachabilityOf('peer');
  };

  assert.equal(afterPings(5), 'unreachable');
  isConnected = true;
  assert.equal(afterPings(0), 'reachable');
  assert.equal(afterPings(2), 'reachable');
  assert.equal(afterPings(1), 'unreachable');
});
