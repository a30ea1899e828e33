/**
 * Checks that real members default to quorum reads, and accept a configured election timeout. A slow machine can hide a
 * bug here, but cannot cause a failure.
 */
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { MAIN } from '../../support/paths.ts';
import { freePorts } from '../../support/ports.ts';
import { Program } from '../../support/program.ts';
import { everyNth } from '../../support/seeds.ts';
import { until } from '../../support/until.ts';

const NAMES = ['a', 'b', 'c'];
/** Several times the default election timeout. */
const STALL_MS = 1_500;

interface Addresses {
  readonly client: string;
  readonly peer: string;
}

const COMMANDS: Record<string, (own: Addresses, all: readonly Addresses[], data: string) => string[]> = {
  etcd: ({ client, peer }, all, data) => [
    `--data-dir=${data}`,
    ...['listen', 'advertise'].map((verb) => `--${verb}-client-urls=http://${client}`),
    ...['listen', 'initial-advertise'].map((verb) => `--${verb}-peer-urls=http://${peer}`),
    `--initial-cluster=${all.map((each, index) => `${NAMES[index]}=http://${each.peer}`).join(',')}`,
    '--election-timeout=50000',
  ],
  serve: ({ client }, all, data) => [
    `--data=${data}`,
    `--client=${client}`,
    `--cluster=${all.map((each, index) => `${NAMES[index]}=${each.peer}`).join(',')}`,
    '--election-timeout=50s',
  ],
};

async function call({ client }: Addresses, path: string, body: object = {}) {
  return (await fetch(`http://${client}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) })).json();
}

for (const [command, flagsOf] of everyNth(2, Object.entries(COMMANDS))) {
  test(`coterie ${command} tolerates a leader stall within its election timeout, and serves no read without a majority`, async (t) => {
    const root = mkdtempSync(join(tmpdir(), 'coterie-timing-'));
    t.after(async () => {
      await Program.killAll();
      rmSync(root, { recursive: true });
    });
    const ports = await freePorts(6);
    const all = NAMES.map((_, at) => ({ client: `127.0.0.1:${ports[at]}`, peer: `127.0.0.1:${ports[at + 3]}` }));
    const members = all.map((own, index) => {
      const flags = [`--name=${NAMES[index]}`, ...flagsOf(own, all, join(root, String(index)))];
      return { ...own, program: new Program(process.execPath, [MAIN, command, ...flags]) };
    });
    const read = (member: Addresses) => call(member, 'kv/range', { key: btoa('key') });
    const awaitReads = async () => {
      for (const member of members) {
        const look = async () => (await read(member).catch(() => ({}))).header;
        await member.program.during(until(look, () => 'a read'));
      }
    };
    const findLeader = async () => {
      const statuses = await Promise.all(members.map((member) => call(member, 'maintenance/status')));
      const index = statuses.findIndex(({ header, leader }) => header.member_id === leader);
      return { leader: members[index], term: statuses[index].raftTerm };
    };
    await awaitReads();
    const { leader, term } = await findLeader();
    assert(leader !== undefined);
    const followers = members.filter((member) => member !== leader);

    await leader.program.pause();
    await setTimeout(STALL_MS);
    leader.program.resume();
    await awaitReads();
    assert.deepEqual(await findLeader(), { leader, term });

    for (const { program } of followers) await program.kill();
    assert.equal(await Promise.race([read(leader).catch(() => 'failed'), setTimeout(300, 'waits')]), 'waits');
  });
}

test('invalid timing settings prevent start-up', async () => {
  for (const [words, message] of [
    ['etcd --election-timeout=50001', /--election-timeout must be .* to 50000: got 50001/],
    ['etcd --heartbeat-interval=0', /--heartbeat-interval must be .* from 1 /],
    ['etcd --heartbeat-interval=500', /--election-timeout must be at least 5 times --heartbeat-interval/],
    ['serve --election-timeout=1000', /--election-timeout .*unit/],
    ['serve --election-timeout=1s --heartbeat-interval=1s', /at least 5 times/],
    ['serve --reads=fast', /--reads must be lease or quorum/],
  ] as const)
    assert.match((await runRecorded(words.split(' '))).stderr, message);
});
