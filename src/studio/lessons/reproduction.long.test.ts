import assert from 'node:assert/strict';
import { test } from 'node:test';
import { importModule } from '../../cli/modules/import-module.ts';
import { Random } from '../../kernel/random.ts';
import { COURSE } from '../../protocols/course.ts';
import { runOfTrace } from '../../runtimes/check/process/run-trace.ts';
import { choicesOf } from '../analysis/search.ts';
import { openFound, startRun } from '../open.ts';
import { findCounterexample, withoutSteps } from './lesson.ts';
import { reproductionIn } from './reproduction.ts';

const FAULTS = ['lose', 'twice', 'corrupt', 'crash', 'cut'];
const WALKS = 10;
const STEPS = 40;

for (const name of COURSE.flatMap(({ protocols }) => protocols)) {
  const subject = `${name}/mistake`;

  test(`${name}: the counterexample, chosen by hand, is marked and earns credit at its last step`, async () => {
    const module = await importModule(subject);
    const trace = findCounterexample(subject, module);
    const found = openFound(trace, module);
    const run = openFound(withoutSteps(trace), module);
    for (const { action } of runOfTrace(run.system.model, trace).steps) {
      assert.equal(reproductionIn(run), 'noViolation');
      assert.ok(choicesOf(run, [action]));
    }
    const [{ property }] = found.branch.violations;
    for (const each of [found, run]) {
      assert.equal(reproductionIn(each), 'bug');
      assert.ok(each.moment().properties.find((shown) => shown.name === property).reason);
    }
  });

  test(`${name}: faults alone earn no credit`, async () => {
    // The correct protocol, judged by the faults of its lesson.
    const [correct, { faults }] = [await importModule(name), await importModule(subject)];
    const tolerated = correct.faults === undefined ? faults : faults.filter((kind) => correct.faults.includes(kind));
    const random = new Random(name);
    for (let walk = 0; walk < WALKS; walk += 1) {
      const run = startRun(name, { ...correct, faults: tolerated });
      for (let step = 0; step < STEPS && run.branch.violations.length === 0; step += 1) {
        const wantsFault = random.chance(0.15);
        const choices = run.choices().filter(({ type }) => FAULTS.includes(type) === wantsFault);
        if (choices.length > 0) run.take(choices[random.integer(choices.length)]);
      }
      assert.notEqual(reproductionIn(run), 'bug', run.branch.edits.map((edit) => edit.name).join());
    }
  });
}
