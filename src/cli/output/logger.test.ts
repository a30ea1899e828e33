import assert from 'node:assert/strict';
import { test } from 'node:test';
import { logFields } from '../../store/server/member/describe-event.ts';
import { asText, createLogger, RateLimitedLogger } from './logger.ts';

test('log lines are timestamped, and excess lines of one kind are replaced by a count', () => {
  const lines: string[] = [];
  let nowMs = 0;
  const journal = new RateLimitedLogger(
    (entry) => lines.push(asText(entry)),
    () => nowMs,
  );
  for (let number = 0; number < 100; number += 1) journal.note(`it took ${number} ms`);
  journal.note('something else');
  journal.note('something else');
  assert.equal(lines.length, 11);
  assert.equal(lines[0], '1970-01-01T00:00:00.000Z it took 0 ms');
  nowMs = 61_000;
  journal.note('it took 7 ms');
  assert.equal(lines.at(-1), '1970-01-01T00:01:01.000Z it took 7 ms (90 similar lines suppressed)');
});

test('each state change is logged as a JSON line, without rate limiting', () => {
  const lines: string[] = [];
  const log = createLogger('a', 'json', (line) => lines.push(line), assert.fail);
  for (let round = 1; round <= 30; round += 1)
    log(`leads in ${round}`, logFields({ type: 'leading', ballot: { round, node: 'a' } }));
  assert.equal(lines.length, 30);
  assert.match(
    lines.at(-1) ?? '',
    /^{"time":"[^"]+Z","level":"info","event":"leading","round":30,"message":"leads in 30","member":"a"}$/,
  );
});

test('audit lines are neither merged nor limited', () => {
  const lines: string[] = [];
  const log = createLogger('a', 'text', assert.fail, (line) => lines.push(line));
  for (let count = 0; count < 50; count += 1) log('the same', { level: 'info', event: 'audit' });
  assert.equal(lines.length, 50);
});
