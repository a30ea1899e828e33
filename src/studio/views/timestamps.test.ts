import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as hybrid from '../../protocols/hybrid-clock/index.ts';
import * as lamport from '../../protocols/lamport-clock/mistake.ts';
import * as generals from '../../protocols/two-generals/index.ts';
import * as vector from '../../protocols/vector-clock/index.ts';
import { buildChart } from '../diagram/chart.ts';
import { draw } from '../diagram/draw.ts';
import { fullWindow } from '../diagram/frame.ts';
import { relationsTo } from '../diagram/relation.ts';
import { themeOf } from '../diagram/theme.ts';
import { runWalkthrough } from '../lessons/walkthrough.ts';
import { openFound } from '../open.ts';
import type { ProtocolModule } from '../runs/system.ts';
import { timestampsOf } from './timestamps.ts';

/** Returns the timestamps that the diagram shows for a run of these events. */
function drawnTimestamps(module: ProtocolModule, ...events: string[]): readonly string[] {
  const { trace } = runWalkthrough('clocks', module, [{ title: '', text: '', events, shown: [] }]);
  const { timeline, system, at } = openFound(trace, module);
  const chart = buildChart(timeline, 'step');
  const view = { width: 900, height: 300, ...fullWindow(chart, 900), at, theme: themeOf(() => '#000000') };
  const textsOf = (annotations: object): string[] =>
    draw(chart, annotations, relationsTo(at - 1, timeline), view).flatMap((shape) =>
      shape.type === 'text' && shape.isBold ? [shape.text] : [],
    );
  const names = textsOf({});
  return textsOf({ timestamps: timestampsOf(trace, system.nodes) }).filter((text) => !names.includes(text));
}

const SEND_AND_RECEIVE = [`the timer 'tick' fires at a*"b"`, 'b receives'];

test('the diagram labels each event with its Lamport, vector or hybrid timestamp', () => {
  assert.deepEqual(drawnTimestamps(lamport, ...SEND_AND_RECEIVE), ['1', '1']);
  assert.deepEqual(drawnTimestamps(vector, ...SEND_AND_RECEIVE), ['[1,0,0]', '[1,1,0]']);
  assert.deepEqual(drawnTimestamps(hybrid, "the timer 'tick' fires at a", 'b receives'), ['(25, 0)', '(25, 1)']);
});

test('a protocol without clocks has no timestamps', () => {
  assert.deepEqual(drawnTimestamps(generals, 'second receives'), []);
});
