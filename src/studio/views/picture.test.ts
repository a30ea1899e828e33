import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Drawing } from '../../exports/kernel.ts';
import { checkExports } from '../../lab/scenarios/exports.ts';
import * as clocks from '../../protocols/lamport-clock/index.ts';
import { startRun } from '../open.ts';
import { drawPicture } from './picture.ts';

const draw = (picture: unknown): Drawing | string => drawPicture(picture, startRun('clocks', clocks).branch, 0);
const withShape = (shape: unknown) => () => ({ width: 10, height: 10, shapes: [shape] });

test('a module may export a picture, and a valid drawing is returned as it is', () => {
  const picture = withShape({ type: 'circle', x: 1, y: 2, radius: 3, color: 'blue' });
  checkExports({ picture }, 'own');
  assert.deepEqual(draw(picture), picture());
});

test('a picture that throws or returns something else gives a message', () => {
  assert.equal(
    draw(() => assert.fail('no leader')),
    'no leader',
  );
  assert.equal(draw(7), "'picture' must be a function of the world (got 7)");
  assert.equal(
    draw(() => null),
    'drawing must be an object (got null)',
  );
  assert.match(
    String(draw(withShape({ type: 'script' }))),
    /shapes\[0\]\.type must be one of rect, circle, line, text/,
  );
  assert.match(
    String(draw(withShape({ type: 'text', x: Number.NaN }))),
    /shapes\[0\]\.x must be a finite number \(got NaN\)/,
  );
  assert.match(String(draw(withShape({ type: 'text', x: 0, y: 0, text: {} }))), /text must be a string/);
});
