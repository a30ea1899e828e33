import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runRecorded } from '../recorded-terminal.fixture.ts';

async function errorOf(typed) {
  const { code, stdout, stderr } = await runRecorded(typed.split(' '));
  assert.deepEqual({ code, stdout }, { code: typed.startsWith('replay') ? 1 : 2, stdout: '' }, typed);
  return stderr;
}

test('every command suggests the right name for a misspelt protocol, also with a variant or size', async () => {
  for (const command of ['check', 'sim', 'run', 'studio', 'studio --seed 1'])
    for (const name of ['paxso', 'paxso --mistake', 'paxso/mistake', 'paxso --nodes 3', 'paxso@3'])
      assert.match(await errorOf(`${command} ${name}`), /paxso'?: did you mean paxos\?/);
});

for (const [typed, expected] of [
  ['check Raft', 'did you mean raft?'],
  ['check rfat', 'did you mean raft?'],
  ['check mapreduce', 'did you mean map-reduce?'],
  ['check two_phase_comit', 'did you mean two-phase-commit?'],
  ['check vector-clocks', 'did you mean vector-clock?'],
  ['check zookeeper', "unknown protocol 'zookeeper': give a name that 'coterie protocols' lists"],
  ['check paxos/mistak', 'did you mean paxos/mistake?'],
  ['check paxos.ts', 'no such file; for the protocol of the catalogue, write paxos'],
  ['check src/protocols/raft', 'it is a directory'],
  ['check examples/lock/naive', 'did you mean examples/lock/naive.ts?'],
  ['check examples/lock/naive.ts --mistake', '--mistake applies only to the protocols'],
  ['check leader-crash', "is a scenario of the simulator, and not a protocol: run 'coterie sim leader-crash'"],
  ['studio shards', "'coterie studio shards --seed 1'"],
  ['sim shards --mistake', '--mistake applies only to the protocols'],
  ['sim data-centers', 'did you mean data-centres?'],
  ['sim shard', 'did you mean shards?'],
  ['check scenarios/shards.jsonc', 'is a scenario of the simulator'],
  ['studio scenarios/shards.jsonc', 'is a scenario of the simulator'],
  ['sim zookeeper', "year-of-a-cluster, or a name that 'coterie protocols' lists."],
  ['replay paxos', "'coterie sim paxos --seed 1 --trace run.trace'"],
  ['ask 8', 'try questions/1-both-succeed.json'],
  ['ask two-generals', 'did you mean questions/8-two-generals.json?'],
  ['verify raft --model register', 'cannot read the history: ENOENT'],
  ['verify raft --model regster', "did you mean 'register'"],
  ['lab list concensus', 'did you mean consensus?'],
  ['lab list 1', 'expected one of rpc, '],
]) {
  test(`'${typed}' is answered with: ${expected}`, async () => {
    const error = await errorOf(typed);
    assert.ok(error.includes(expected), error);
  });
}

test('the studio is not recommended for the scenario that it cannot show', async () => {
  for (const command of ['check', 'run', 'studio'])
    for (const name of ['year-of-a-cluster', 'scenarios/year-of-a-cluster.jsonc'])
      assert.ok((await errorOf(`${command} ${name}`)).endsWith(`: run 'coterie sim ${name}'\n`), `${command} ${name}`);
});
