/**
 * Prints the run with which a lesson shows its protocol working, and the goals that `workingGoal` can name.
 *
 *   node scripts/lesson-run.ts paxos            the run that the lesson selects
 *   node scripts/lesson-run.ts paxos:GOAL       the shortest run that reaches a goal
 *   node scripts/lesson-run.ts paxos: raft:     runs without faults
 */
import { importModule } from '../src/cli/modules/import-module.ts';
import { describeRun } from '../src/exports/check.ts';
import { runOfTrace } from '../src/runtimes/check/process/run-trace.ts';
import { runWalkthrough } from '../src/studio/lessons/walkthrough.ts';
import { workingRun } from '../src/studio/lessons/working-run.ts';
import { checkedSystem, type ProtocolModule } from '../src/studio/runs/system.ts';

for (const argument of process.argv.slice(2)) {
  const [name = '', goal] = argument.split(':');
  const { lesson } = await importModule<ProtocolModule>(`${name}/mistake`);
  const choice = goal === undefined ? (lesson ?? {}) : goal === '' ? {} : { workingGoal: goal };
  const module = await importModule<ProtocolModule>(name);
  const pages = goal === undefined ? lesson?.walkthrough : undefined;
  if (pages !== undefined) {
    const { model } = checkedSystem(module);
    console.log(`${argument}\n${describeRun(model, runOfTrace(model, runWalkthrough(name, module, pages).trace))}\n`);
    continue;
  }
  const { model, run } = workingRun(module, choice);
  console.log(`${argument} (goals: ${Object.keys(model.properties?.goals ?? {}).join(', ')})`);
  console.log(`${describeRun(model, run)}\n`);
}
