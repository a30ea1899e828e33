/** The tests of the line protocol that the library of every language must pass. `solutions/probe` has their programs. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { buildSolution } from '../../src/lab/course/build.ts';
import { skeleton, skipFor, writeSolution } from './grading.ts';

export const start = (records = []) => ({ event: 'start', records });
export const timer = (name, state = {}) => ({ event: 'timer', state, timer: name });
export const message = (body, state = { notes: [], number: 0 }, src = 'app') => ({
  event: 'message',
  state,
  message: { src, dest: 'n1', body },
});

/** Parses JSON, with integers that a number cannot hold as their original text. */
const parse = (line) =>
  JSON.parse(line, (_, value, { source }) =>
    Number.isInteger(value) && !Number.isSafeInteger(value) ? JSON.rawJSON(source) : value,
  );

/** Builds a language's probe. The returned function runs it once, and returns its replies without their empty lists. */
async function probe(t, language) {
  const cwd = await skeleton(t, 'rpc', language);
  writeSolution(cwd, 'probe', language);
  const executable = buildSolution(cwd, language);
  t.after(() => executable[Symbol.dispose]());
  return (role, ...events) => {
    const config = { role, delayMs: 10, unused: [1] };
    const input = events.map((event) => `${JSON.stringify({ node: 'n1', config, ...event })}\n`).join('');
    const [program, ...words] = executable.command;
    const { status, stdout, stderr } = spawnSync(program, words, {
      cwd,
      input,
      encoding: 'utf8',
      maxBuffer: 1 << 26,
    });
    assert.equal(status, 0, stderr);
    const replies = stdout.trimEnd().split('\n').map(parse);
    assert.equal(replies.length, events.length, 'stdout has one line for each event');
    for (const reply of replies)
      for (const list of ['send', 'timers', 'persist']) if (reply[list]?.length === 0) delete reply[list];
    return Object.assign(replies, { stderr });
  };
}

const note = (text) => ({ type: 'note', text });

export function testLibrary(language, moreTests?) {
  test(`the ${language} library`, { skip: skipFor(language) }, async (t) => {
    const run = await probe(t, language);

    await t.test('starts from its records, oldest first', () => {
      assert.deepEqual(
        [...run('probe', start(), start([note('a'), note('b')]))],
        [{ state: { notes: [], number: 0 } }, { state: { notes: ['a', 'b'], number: 0 } }],
      );
    });

    await t.test('takes the state from the event alone, and sends and persists copies', () => {
      const event = message(note('b'), { notes: ['a'], number: 0 });
      const [first, other, again] = run('probe', event, message(note('c')), event);
      const { sum } = first.send[0].body;
      assert.deepEqual(first, {
        state: { notes: ['a', 'b'], number: 0 },
        persist: [note('b')],
        send: [{ src: 'n1', dest: 'app', body: { type: 'noted', by: 'n1', notes: ['a'], sum } }],
      });
      assert.deepEqual(again, first);
      assert.notEqual(other.send[0].body.sum, sum);
    });

    await t.test('lets a checkpoint replace the records before it, also an empty one', () => {
      const compact = { type: 'compact' };
      const [one, none] = run('probe', message(compact, { notes: ['a'], number: 0 }), message(compact));
      assert.deepEqual([one.checkpoint, one.persist], [[note('a')], [note('after')]]);
      assert.deepEqual([none.checkpoint, none.persist], [[], [note('after')]]);
    });

    await t.test('sets, cancels and fires timers', () => {
      const [set, fired] = run('probe', message({ type: 'schedule' }), timer('a', { notes: [], number: 0 }));
      assert.deepEqual(set.timers, [
        { name: 'a', ms: 10, max_ms: 10 },
        { name: 'b', ms: 0, max_ms: 30 },
        { name: 'c', cancel: true },
      ]);
      assert.deepEqual(fired.state.notes, ['a']);
    });

    await t.test('keeps any text, and the largest integer of its language', () => {
      const texts = ['', 'é😀\u2028<&>"\\\n\0', 'x'.repeat(300_000)];
      const number = language === 'typescript' ? Number.MAX_SAFE_INTEGER : JSON.rawJSON('9223372036854775807');
      const replies = run('probe', message({ type: 'keep', number }), ...texts.map((text) => message(note(text))));
      assert.deepEqual(
        replies.map(({ state }) => state),
        [{ notes: [], number }, ...texts.map((text) => ({ notes: [text], number: 0 }))],
      );
    });

    await t.test('sends what the solution prints to stderr', () => {
      assert.match(run('probe', message(note('printed'))).stderr, /starting\nprinted\n/);
    });

    await t.test("reports an exception with the solution's line and no effects, and goes on", () => {
      const [thrown, next] = run('probe', message({ type: 'crash' }), start());
      assert.deepEqual(Object.keys(thrown), ['error']);
      assert.match(thrown.error, /planted\n.*solution\.\w+(?::|", line )\d+/i);
      assert.doesNotMatch(thrown.error, /coterie\./);
      assert.deepEqual(next.state.notes, []);
    });

    await t.test('names a role that has no handlers', () => {
      assert.match(run('witness', start())[0].error, /for the role 'witness'/);
    });

    await moreTests?.(t, run);
  });
}
