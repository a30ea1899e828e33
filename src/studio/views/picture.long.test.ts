import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { test } from 'node:test';
import { sample } from '../../../test/support/seeds.ts';
import { importModule } from '../../cli/modules/import-module.ts';
import { type Drawing, Replay, type Trace } from '../../exports/kernel.ts';
import { finish } from '../../lab/scenarios/trial.ts';
import { tracedSeed } from '../analysis/simulate.ts';
import { findCounterexample } from '../lessons/lesson.ts';
import { checkedModule, type Loader, trialOf } from '../loader.ts';
import { openTrace } from '../open.ts';
import { Scene } from '../runs/player.ts';
import { drawPicture, loadPicture } from './picture.ts';

const LOADER: Loader = {
  module: importModule,
  text: (name) => readFile(new URL(`../../../scenarios/${name}`, import.meta.url), 'utf8'),
};

/** Draws about 300 steps of a run, with the first and the last. */
async function drawingsOf(trace: Trace): Promise<Drawing[]> {
  const picture = await loadPicture(trace.header.subject, LOADER);
  const scene = new Scene(new Replay((await openTrace(trace, LOADER)).system.nodes));
  const branch = { trace, sceneAt: () => scene };
  const every = Math.ceil(trace.steps.length / 300);
  const drawings = [drawPicture(picture, branch, 0)];
  for (const [index, step] of trace.steps.entries()) {
    scene.take(step);
    if ((trace.steps.length - 1 - index) % every === 0) drawings.push(drawPicture(picture, branch, index + 1));
  }
  return drawings.map((drawing) => (typeof drawing === 'string' ? assert.fail(drawing) : drawing));
}

const simulate = async (name: string): Promise<Trace> => finish(tracedSeed(await trialOf(name, LOADER), 1));
const errorsIn = (drawing?: Drawing): string =>
  (drawing?.captions ?? []).flatMap(({ text, color }) => (color === 'red' ? [text] : [])).join(' ');

const BUGS = {
  'two-generals': /One general attacks alone/,
  'rpc-semantics': /call 1 was executed more than once/,
  linearizability: /explains this reply: cid's get → ""\..*ends with: ann's put "1", bob's get → "1"/,
  'log-compaction': /entry 2 is committed, but no majority stores it/,
  'lamport-clock': /b receives a message no later than it was sent/,
  'vector-clock': /b has forgotten an event of a/,
  'chandy-lamport': /has 14 of the 15/,
  raft: /b can still win an election, and would overwrite entry 1/,
  paxos: /y was told of a vote for "of x" in ballot 1, but proposes "of y"/,
  chord: /b points to a instead of c/,
  'two-phase-commit': /counts a yes from a, but a has aborted/,
  blockchain: /builds on height 1, although it knows a chain of height 2/,
  'sharded-store': /left has dropped its write of a/,
};

for (const [name, bug] of sample(Object.entries(BUGS), ([each]) => each === 'lamport-clock')) {
  test(`the picture of ${name} shows its mistake, and no error in a correct run under faults`, async () => {
    const subject = `${name}/mistake`;
    const buggy = await drawingsOf(findCounterexample(subject, await checkedModule(subject, LOADER)));
    assert.equal(errorsIn(buggy[0]), '');
    assert.match(errorsIn(buggy.at(-1)), bug);
    const correct = await drawingsOf(await simulate(name));
    // A correct Chord ring has outdated pointers until it has stabilized.
    for (const drawing of name === 'chord' ? correct.slice(-1) : correct) assert.equal(errorsIn(drawing), '');
  });
}

test("the store's picture shows the logs of one group, and then the shards", async () => {
  const titles = (await drawingsOf(await simulate('shards.jsonc'))).map(({ shapes }) =>
    shapes.flatMap((shape) => (shape.type === 'text' ? [shape.text] : [])).join(' '),
  );
  assert.match(titles[0] ?? '', /slot/);
  assert.match(titles.at(-1) ?? '', /group \d+ start to .* L/);
});
