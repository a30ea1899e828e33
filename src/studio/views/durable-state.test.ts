import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { importModule } from '../../cli/modules/import-module.ts';
import { address } from '../../kernel/address.ts';
import { COURSE } from '../../protocols/course.ts';
import * as commit from '../../protocols/two-phase-commit/index.ts';
import * as forgetful from '../../protocols/two-phase-commit/mistake.ts';
import { runWalkthrough } from '../lessons/walkthrough.ts';
import { openFound, startRun } from '../open.ts';
import type { Run } from '../runs/run.ts';
import type { ProtocolModule } from '../runs/system.ts';
import { durableRecords } from './durable-state.ts';
import { drawPicture } from './picture.ts';

function runOf(module: ProtocolModule, ...events: string[]): Run {
  return openFound(runWalkthrough('commit', module, [{ title: '', text: '', events, shown: [] }]).trace, module);
}

function textsAt({ branch }: Run, at: number, picture: unknown): readonly string[] {
  const drawing = drawPicture(picture, branch, at);
  assert.ok(typeof drawing !== 'string', String(drawing));
  return drawing.shapes.flatMap((shape) => (shape.type === 'text' ? [shape.text] : []));
}

const VOTE = 'a receives *choosing true';

test('the picture of a crashed node has what it persisted, and not what it had only in memory', () => {
  const isKept = (module: ProtocolModule): boolean => {
    const run = runOf(module, VOTE, 'a crashes');
    return textsAt(run, run.at, commit.picture).includes('prepared');
  };
  assert.deepEqual([isKept(commit), isKept(forgetful)], [true, false]);
});

test('a record that the crash loses before it is synced is not on the disk', () => {
  const { branch } = runOf(
    { ...commit, check: { disk: 'explicit' } },
    'the disk of coordinator',
    VOTE,
    'a crashes',
    'a restarts',
  );
  const at = branch.trace.steps.findIndex((step) => 'node' in step && step.type === 'crash') + 1;
  const scene = branch.sceneAt(at);
  assert.ok(scene.written.has(address('a')));
  assert.deepEqual([...durableRecords(branch, at, scene)], []);
});

describe('every picture keeps a node that has crashed with records on its disk', async () => {
  for (const name of COURSE.flatMap(({ protocols }) => protocols)) {
    const module = await importModule<ProtocolModule & { readonly picture?: unknown }>(name);
    if (module.picture === undefined) continue;
    test(name, () => {
      const run = startRun(name, module);
      run.runRandomly(20);
      const { at, branch } = run;
      for (const crash of run.choices().filter(({ type }) => type === 'crash')) {
        run.goTo(at, branch);
        const wasDrawn = textsAt(run, at, module.picture).some((text) => text.split(' ').includes(crash.node ?? ''));
        run.take(crash);
        const records = durableRecords(run.branch, run.at, run.branch.sceneAt(run.at));
        const texts = textsAt(run, run.at, module.picture);
        if (wasDrawn && records.size > 0) assert.match(texts.join(' '), /on disk/, crash.text);
      }
    });
  }
});
