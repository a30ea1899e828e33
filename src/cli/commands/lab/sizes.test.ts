import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

const run = (line: string) => runRecorded(line.split(' '));

test('--nodes sets the node count for check and sim, and the output says which nodes it counts', async () => {
  const checked = await run('check central-lock --nodes 2');
  assert.equal(checked.code, 0);
  assert.match(checked.stdout, /^central-lock@2: Every property holds.*Bounds: 3 nodes/s);
  assert.match(checked.stdout, /The size, 2, is the number of \w+\. The instance has 1 more node\./);
  assert.doesNotMatch(checked.stdout, /Further instances/);

  const simulated = await run('sim ricart-agrawala --nodes 7 --seed 1');
  assert.equal(simulated.code, 0);
  assert.match(simulated.stdout, /up to 7 nodes/);
});

test("check prints what a protocol's default model size leaves out, but not for the protocol's additional checks", async () => {
  const { stdout } = await run('check decentralized-mutex --states 100');
  assert.match(stdout, /Restricted at this size: Each of the two clients makes one attempt.*Liveness is not checked/);
  assert.doesNotMatch((await run('check decentralized-mutex/checks/answers')).stdout, /Restricted/);
});

for (const command of ['check', 'sim']) {
  test(`the trace and the suggested commands of ${command} keep the size`, async (t) => {
    const directory = temporaryDirectory(t);
    const trace = join(directory, 'sized.trace');
    const typed = [command, 'ricart-agrawala', '--mistake', '--nodes', '2'];
    assert.match((await runRecorded(typed)).stdout, /to view: .* studio ricart-agrawala --mistake --nodes 2 --/);

    assert.equal((await runRecorded([...typed, '--trace', trace])).code, 1);
    const { stdout } = await runRecorded(['replay', trace, '--json']);
    assert.equal(JSON.parse(stdout.trimEnd().split('\n').at(-1)).result.type, 'same');
  });
}

test('--from reports a trace that was recorded with another node count', async (t) => {
  const directory = temporaryDirectory(t);
  const trace = join(directory, 'sized.trace');
  const checkAt = (nodes: string, flag: string) =>
    runRecorded(['check', 'ricart-agrawala', '--mistake', '--nodes', nodes, flag, trace]);
  await checkAt('2', '--trace');
  assert.equal((await checkAt('2', '--from')).code, 1);
  const { code, stderr } = await checkAt('3', '--from');
  assert.match(stderr, /is a run of ricart-agrawala\/mistake@2, .* use the same size/);
  assert.equal(code, 2);
});

for (const [line, error] of [
  ['check pbft --nodes 3', /at least 4 \(got 3\), because .*3f \+ 1/],
  ['sim byzantine-generals --nodes 3', /at least 4 \(got 3\), because .*3[fm] \+ 1/],
  ['sim raft --nodes 0', /at least \d \(got 0\), because /],
  ['sim gossip --nodes 1000000', /at most \d+ \(got 1000000\), because /],
  ['sim raft --nodes 2.5', /--nodes must be a positive integer/],
  ['sim two-generals --nodes 3', /two-generals has a fixed size, because /],
  ['check two-generals --mistake --nodes 3', /two-generals\/mistake has a fixed size, because /],
  ['check paxos/duel --nodes 5', /paxos\/duel has a fixed size, .* paxos itself can be resized/],
  ['check raft@5 --nodes 7', /raft@5 already names its size/],
  ['check examples/lock/lock.ts --nodes 5', /--nodes resizes only the protocols that 'coterie protocols' lists/],
  ['sim leader-crash --nodes 5', /--nodes resizes only the protocols that 'coterie protocols' lists/],
  ['check request-reply --nodes 5', /unknown protocol 'request-reply'/],
  ['sim leader-crash@5', /@SIZE resizes only the protocols that 'coterie protocols' lists/],
  ['sim raft@1000000000000000000000000', /at most 100 /],
  ['studio --nodes 5', /--nodes needs a protocol/],
] as const) {
  test(`${line} is refused with the reason`, async () => {
    const { code, stderr } = await run(line);
    assert.match(stderr, error);
    assert.equal(code, 2);
  });
}
