/**
 * A leader's machine is suspended, and its clock with it. The others elect a leader and write. When the machine
 * resumes, its leader lease appears to have time left, and a client reads there before any peer's message arrives.
 */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { address } from '../../src/kernel/address.ts';
import { CORE, replicaName } from '../../src/store/sharding/map.ts';
import { Deployment, type DeploymentOptions, TOPOLOGIES, type Topology } from './deployment.ts';

const SUSPENSION_MS = 4_000;

async function leadAllGroups(deployment: Deployment, heir: string): Promise<void> {
  const { simulation, members, map } = deployment;
  for (const replica of [CORE, ...map.groups.keys()].map(replicaName)) {
    while (!simulation.process(address(heir, replica)).isLeader) {
      for (const { node } of members) node.deliver(replica, { type: 'abdicate', heir });
      await deployment.sleep(100);
    }
  }
}

/** Returns the value that a get at the resumed leader returns, or the code of its error. */
function readAfterSuspension(topology: Topology, options: DeploymentOptions): Promise<string> {
  const run = async (deployment: Deployment) => {
    const { simulation } = deployment;
    const atFollower = deployment.addInstance().connectOverGrpc(SUSPENSION_MS, 'a');
    const atLeader = deployment.addInstance().connectOverGrpc(1_000, 'c');
    const read = async () => new TextDecoder().decode((await atLeader.get('key'))?.value);
    await leadAllGroups(deployment, 'c');
    await atLeader.put('key', 'old');
    await read();

    const cut = simulation.partition([...'ab'].flatMap((peer) => [[peer, 'c'] as const, ['c', peer] as const]));
    // Read the clock before setting it back. It never returns less than its last reading, so it appears frozen.
    simulation.clockMs('c');
    simulation.jumpClock('c', -SUSPENSION_MS);
    simulation.pause('c', SUSPENSION_MS);
    await Promise.all([atFollower.put('key', 'new'), deployment.sleep(SUSPENSION_MS)]);
    const outcome = await read().catch(({ code }) => code);

    simulation.heal(cut);
    await deployment.sleep(2_000);
    assert.equal(await read(), 'new');
    return outcome;
  };
  return Deployment.run(topology, 1, run, options);
}

for (const topology of TOPOLOGIES) {
  describe(`a leader that was suspended, ${topology}`, () => {
    test('by default, a resumed leader serves no stale value', async () => {
      assert.equal(await readAfterSuspension(topology, {}), 'unavailable');
    });

    test('with lease reads, a resumed leader serves a stale value', async () => {
      assert.equal(await readAfterSuspension(topology, { reads: 'lease' }), 'old');
    });
  });
}
