/**
 * Deploys and rolls back real processes in a cluster with the previous release, under load.
 *
 * Member a runs the previous release, and b this version. Member c is upgraded and rolled back, and then the deploy is
 * finished. A chosen member leads at the start of each step. With SEEDS=wide, every combination runs.
 */
import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { maintenanceService } from '../../../src/store/api/maintenance_pb.ts';
import { connectBackend } from '../../../src/store/client/connection.ts';
import { unpackRelease } from '../../releases/archives.ts';
import { ROOT } from '../../support/paths.ts';
import { sample } from '../../support/seeds.ts';
import { Load } from '../../support/servers/load.ts';
import { type Machine, threeMachines, untilOnlyVoters } from '../../support/servers/machines.ts';
import { RELEASE_0_10 } from '../upgrades/released-data.ts';

/** Index of the member that leads, for each variant. */
const LEADERS = { 'the release': 0, 'this version': 1, 'the outgoing member': 2 };
const DEPLOYS = [
  { kind: 'instances', order: 'in place' },
  { kind: 'instances', order: 'old host stops first' },
  { kind: 'instances', order: 'new host starts first' },
  { kind: 'servers', order: 'in place' },
  { kind: 'servers', order: 'old host stops first' },
];

const CASES = [...DEPLOYS, { ...DEPLOYS[2], isSharded: true }].flatMap((deploy) =>
  Object.keys(LEADERS).map((leader) => ({ leader, ...deploy })),
);

/** The default combinations, which together cover each kind, order and leader. */
const USUAL = [
  'instances, old host stops first, led by this version',
  'servers, in place, led by the outgoing member',
  'sharded instances, new host starts first, led by the release',
];

function titleOf({ kind, isSharded = false, order, leader }): string {
  return `${isSharded ? 'sharded ' : ''}${kind}, ${order}, led by ${leader}`;
}

for (const each of sample(CASES, (one) => USUAL.includes(titleOf(one))))
  test(`a deploy and its rollback lose no write: ${titleOf(each)}`, (t) => deployAndRollBack(t, each));

async function deployAndRollBack(t: TestContext, { kind, order, leader, isSharded = false }): Promise<void> {
  const { checkout: released } = await unpackRelease(RELEASE_0_10.commit);
  const { cluster, newMachine } = await threeMachines(t, kind, released);
  const [a, b] = cluster;
  if (isSharded) assert.equal((await runRecorded(['shards', 'grow', '--at', 'l', '--endpoints', a.client])).code, 0);
  await b.stop();
  await b.start(cluster);
  await using load = new Load([a.client, b.client], 2);

  async function retire(machine: Machine): Promise<void> {
    await machine.stop();
    assert.doesNotMatch(machine.complaints, /handoverUnfinished/);
  }

  async function deploy(index: number, checkout: string): Promise<void> {
    await makeLeader(cluster[LEADERS[leader]]);
    const old = cluster[index];
    if (order !== 'in place') {
      cluster[index] = await newMachine(old.name);
      cluster[index].joinFlags = ['--join', b.client, '--replace', (await old.status()).name];
    }
    if (order !== 'new host starts first') await old.stop();
    await cluster[index].start(cluster, checkout);
    if (order === 'new host starts first') await retire(old);
    await untilOnlyVoters(cluster);
    await load.progress(20);
  }

  if (order === 'new host starts first') {
    // A rollback before the old host has stopped.
    await makeLeader(cluster[LEADERS[leader]]);
    const abandoned = await newMachine('c');
    await abandoned.start([a, b, abandoned]);
    await retire(abandoned);
  }
  await deploy(2, ROOT);
  await deploy(2, released);
  for (const index of [2, 0]) await deploy(index, ROOT);
  await load.stop();
  for (const { client } of cluster) await load.verify([client]);
}

async function makeLeader(machine: Machine): Promise<void> {
  await machine.status(async ({ name, memberId, leader, members }) => {
    const address = members.find((member) => member.name === leader)?.clientAddress;
    if (leader === name || !address) return leader === name;
    const backend = connectBackend([address], { discover: false });
    await backend.request(maintenanceService.moveLeader, { target: memberId }, false).catch(() => {});
    await backend.close();
    return false;
  });
}
