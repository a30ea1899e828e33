import assert from 'node:assert/strict';
import { test } from 'node:test';
import { importModule } from '../../cli/modules/import-module.ts';
import { buildChart } from '../diagram/chart.ts';
import { draw } from '../diagram/draw.ts';
import { fullWindow } from '../diagram/frame.ts';
import { relationsTo } from '../diagram/relation.ts';
import { themeOf } from '../diagram/theme.ts';
import { startRun } from '../open.ts';
import { foldedRows } from './step-rows.ts';
import { isDownAt } from './timeline.ts';

async function runOf(subject, ...names) {
  const run = startRun(subject, await importModule(subject));
  for (const name of names) run.take({ name });
  return run;
}

function textsInDiagram({ timeline, at }) {
  const chart = buildChart(timeline, 'step');
  const view = { width: 900, height: 500, ...fullWindow(chart, 900), at, theme: themeOf(() => '#000000') };
  return draw(chart, {}, relationsTo(at - 1, timeline), view).flatMap(({ text }) => text ?? []);
}

for (const [subject, node] of [
  ['bully@7', 'g'],
  ['byzantine-generals', 'a'],
  ['lockstep', 'first'],
]) {
  test(`a node of ${subject} that stays down shows no restart`, async () => {
    const run = await runOf(subject, `crash:${node}`);
    run.take(run.choices().find(({ title }) => title === `${node} stays down`));
    const titles = foldedRows(run, new Set()).map(({ at }) => run.titleOf(at));
    assert.deepEqual(titles.slice(1), [`${node} crashes`, `${node} stays down`]);
    assert.ok(!textsInDiagram(run).includes('↻'));
    assert.ok(isDownAt(run.timeline, run.at, run.timeline.nodes.indexOf(node)));
    assert.equal(run.moment().nodes.find((each) => each.node === node).isUp, false);
  });
}

test('a node that returns later shows one restart', async () => {
  const run = await runOf('bully', 'crash:n3', 'restart:n3', 'crash:n3', 'restart:n3');
  assert.equal(textsInDiagram(run).filter((text) => text === '↻').length, 1);
  assert.ok(run.moment().nodes.every(({ isUp }) => isUp));
});

test('a lost disk is labelled as a choice, as a step and in the diagram', async () => {
  const run = await runOf('erasure-coding/mistake@7');
  run.take(run.choices().find(({ title }) => title === 'a loses its disk'));
  assert.equal(run.titleOf(run.at), 'a loses its disk');
  assert.ok(textsInDiagram(run).includes('disk lost'));
});

test('the first boots share one column of the diagram, and a later boot has its own', async () => {
  const { timeline } = await runOf('bully@12', 'crash:l', 'restart:l');
  assert.deepEqual([...buildChart(timeline, 'step').places], [...Array(24).fill(1), 2, 3, 4]);
});
