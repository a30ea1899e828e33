import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import * as fc from 'fast-check';
import { readQuestion } from '../../examples/questions/read.ts';
import { importModule } from '../../src/cli/modules/import-module.ts';
import { ROOT } from '../support/paths.ts';
import { everyNth, seedCount } from '../support/seeds.ts';
import { promised } from './contract.ts';

const APPLICATION = join(ROOT, 'examples/questions');
type Modules = typeof import('../../examples/questions/index.ts') & typeof import('../../examples/questions/search.ts');
const { ask } = await importModule<Modules>(join(APPLICATION, 'index.ts'));
const { answerCalls } = await importModule<Modules>(join(APPLICATION, 'search.ts'));
const { observedOfProduct } = await importModule<typeof import('./product.ts')>(
  join(ROOT, 'test/questions/product.ts'),
);

type Written = Record<string, unknown>;

/** The answer's verdict: the line that says it, without what follows. */
function verdict(written: Written): string {
  const { text, complete } = ask(written, { states: 100_000 });
  assert.ok(complete);
  return /^ANSWER: (?:.* returns? )?(.*?)(?:\. Nothing else is possible\.)?$/m.exec(text)?.[1] ?? text;
}

const shipped = new Map<number, Written>();
for (const file of readdirSync(join(ROOT, 'questions'))) {
  shipped.set(Number.parseInt(file, 10), JSON.parse(readFileSync(join(ROOT, 'questions', file), 'utf8')));
}

function question(number: number, changes: Written = {}): Written {
  return { ...shipped.get(number), ...changes };
}

const UNFILTERED = { server: { cache: 'none' } };
const IN_ORDER = { network: { order: 'fifo' } };
const SINGLE = { network: { duplicates: false } };
const AT_MOST_ONCE = { semantics: 'atMostOnce' };

/** Each answer, reasoned out: by the number of the question, and what is changed in it. */
const ANSWERS: readonly (readonly [number: number, changes: Written, answer: string, why: string])[] = [
  [
    1,
    {},
    '1',
    'success means executed once, before the report; the second PUT is sent after that; late copies are filtered',
  ],
  [1, { ...UNFILTERED }, '100 or 1', 'a late copy of PUT(k, 100) is executed'],
  [1, { semantics: 'maybe', retries: 0, ...SINGLE }, '1', 'the only copy of PUT(k, 100) came before its report'],
  [1, { server: { crashes: 1 } }, '100 or 1', 'a copy that comes after the crash is new to a server that forgot'],
  [1, { server: { crashes: 1, cache: 'disk' } }, '1', 'that is what a cache on disk is for'],
  [1, { server: { crashes: 1, incarnations: true } }, '1', 'and incarnations: the copy was meant for the life before'],
  [
    1,
    { server: { crashes: 1, cache: 'disk', store: 'memory' } },
    'no key or 1',
    'the crash took both PUTs, or came before',
  ],
  [2, {}, 'no key, 100 or 1', 'each was executed once or never, and perhaps later than the other'],
  [2, { ...IN_ORDER }, 'no key, 100 or 1', 'each may be lost'],
  [2, { network: { order: 'fifo', loses: false } }, '1', 'both arrive before the GET: a timeout was only impatience'],
  [3, {}, '0, 1, 2, 3, 4, 5, 6, 7, 8, 9 or 10', 'each increment counts or does not'],
  [4, {}, '10, 11, 12, 13, 14, 15, 16, 17, 18, 19 or 20', 'each counts once, and perhaps once more'],
  [5, {}, '100 or 1', 'a late copy of PUT(k, 100) may come last'],
  [5, { ...IN_ORDER }, '1', 'no copy of PUT(k, 100) overtakes PUT(k, 1)'],
  [5, { retries: 0 }, '1', 'there is one copy of each'],
  [6, {}, '10 or 20', 'the second execution of PUT(k, 10) may come last'],
  [6, { acknowledges: true }, '20', 'PUT(k, 20) says that PUT(k, 10) is over'],
  [9, {}, '1 or 2', 'the server may execute the increment once in each life'],
  [9, { server: { crashes: 2 } }, '1, 2 or 3', 'and in a third one'],
  [9, { server: { crashes: 1, store: 'memory' } }, 'no key or 1', 'what the first life counted is gone'],
  [9, { server: { crashes: 1, incarnations: true } }, '1', 'a copy is meant for one life'],
  [10, {}, '100 or 2', 'what timed out may still come'],
  [10, { acknowledges: true }, '2', 'the second PUT says that the first is over'],
  [
    11,
    {},
    '(no key, no key), (no key, 1) or (1, 1)',
    'it may come between the reads, but what was read does not vanish',
  ],
  [13, {}, 'no key or 1', 'a copy of the REMOVE took the key before; a late copy of the PUT puts it back'],
  [13, AT_MOST_ONCE, 'none, as REMOVE(k) can only report success or timeout.', 'the key is there'],
  [14, {}, '1 or 2', 'what an application tries again is a new call'],
  [15, {}, '0 or 1', 'who gives up does not know whether it was executed, or still will be'],
  [16, {}, '(1, 1), (1, 2), (2, 1) or (2, 2)', 'a late copy of either PUT may come before each read'],
  [16, AT_MOST_ONCE, '(2, 2)', 'late copies are filtered'],
  [17, {}, '1 or 2', 'an impatient client sends a copy, and both arrive'],
  [17, { retries: 0 }, '1', 'there is no copy'],
  [18, {}, '2', 'late copies were meant for the earlier life'],
  [18, { server: { crashes: 1 } }, '2, 3 or 4', 'without incarnations, either may count again'],
];

describe('the answers to the questions are those that one reasons out', () => {
  for (const [number, changes, answer, why] of everyNth(6, ANSWERS)) {
    const changed = Object.keys(changes).length === 0 ? '' : `, with ${JSON.stringify(changes)}`;
    test(`${number}${changed}: ${answer}, as ${why}`, () => assert.equal(verdict(question(number, changes)), answer));
  }

  test('7: a tester may complain of a PUT that finds no key, and of a GET that does after a PUT succeeded', () => {
    const { text } = ask(question(7), { states: 100_000 });
    const rows = text.split('\n').filter((line) => / (?:can be|WRONG) /.test(line));
    const wrong = rows.map((row) =>
      row
        .match(/can be|WRONG/g)
        ?.map((cell) => (cell === 'WRONG' ? 'x' : '-'))
        .join(''),
    );
    assert.deepEqual(wrong, ['-x--', 'xxxx', '----', '----']);
  });

  test('8 and 12: two generals cannot agree if every message may be lost, and can if one arrives for sure', () => {
    assert.match(verdict(question(8)), /^no\. /);
    assert.match(verdict(question(12)), /^yes, /);
    for (let messages = 0; messages <= 5; messages += 1) {
      assert.match(verdict({ asks: 'generals', messages }), /^no\. /);
      if (messages > 0) assert.match(verdict({ asks: 'generals', messages, lossesMax: messages - 1 }), /^yes, /);
    }
  });

  test('each shipped question is one of these', () => {
    const answered = new Set([7, 8, 12, ...ANSWERS.map(([number]) => number)]);
    assert.deepEqual([...shipped.keys()].sort(byNumber), [...answered].sort(byNumber));
  });
});

function byNumber(one: number, other: number): number {
  return one - other;
}

describe('a question that is wrong is refused, with the field that is, and why', () => {
  const good = { semantics: 'atMostOnce', program: [{ put: 'k', value: 1, reported: 'success' }, { get: 'k' }] };
  const count = [{ increment: 'n', reported: 'success' }, { get: 'n' }];
  const step = (call: object): object => ({ ...good, program: [call, { get: 'k' }] });
  const cases: readonly (readonly [question: unknown, field: string, why: RegExp])[] = [
    [[], '', /^the question is an object, as in \{ … \}: got \[\]$/],
    [{ ...good, retry: 3 }, 'retry', /^the question's retry is not known: remove it; there may be .*retries/],
    [{ ...good, server: { cash: 1 } }, 'server.cash', /is not known: remove it; there may be cache, crashes/],
    [{ ...good, server: null }, 'server', /is an object.*: got null$/],
    [{ program: good.program }, 'semantics', /is one of "maybe", .*: got nothing$/],
    [{ ...good, asks: 'why' }, 'asks', /is one of "values", "outcomes", "generals": got "why"$/],
    [{ ...good, title: 'two\nlines' }, 'title', /one line of text/],
    [{ ...good, retries: -1 }, 'retries', /is a whole number from 0 to 10: got -1$/],
    [{ ...good, network: { loses: 'yes' } }, 'network.loses', /is true or false: got "yes"$/],
    [{ ...good, program: [] }, 'program', /is a list with at least one item: got \[\]$/],
    [{ ...good, program: good.program.slice(0, 1) }, 'program', /reads nothing: end it with \{ "get": KEY \}$/],
    [{ ...good, program: [{ get: 'k', times: 20 }, { get: 'k' }] }, 'program', /has at most 20 calls: got 21$/],
    [step({}), 'program[0]', /names one operation of put, get, remove, increment/],
    [step({ put: 'k', get: 'k' }), 'program[0]', /names one operation/],
    [step({ put: 'k', reported: 'any' }), 'program[0].value', /is missing: write what it puts$/],
    [step({ put: 'k', value: 1 }), 'program[0].reported', /is missing: write what it reported, one of success,/],
    [step({ get: 'k', reported: 'lost' }), 'program[0].reported', /is one of "success", .*"any": got "lost"$/],
    [
      { ...step({ get: 'k', reported: 'timeout' }), semantics: 'exactlyOnce' },
      'program[0].reported',
      /"deadline": true/,
    ],
    [{ ...good, asks: 'outcomes' }, 'program[0].reported', /is what is asked for: leave it out$/],
    [{ ...good, semantics: 'maybe', retries: 2 }, 'retries', /is 0 or left out with "maybe"/],
    [{ ...good, deadline: true }, 'deadline', /does not go with "atMostOnce", which gives up by itself$/],
    [{ ...good, semantics: 'atMostTwice', server: { cache: 'none' } }, 'server.cache', /leave it out$/],
    [
      { semantics: 'atLeastOnce', program: count },
      'network.deliveriesMax',
      /there is no end of duplicates that count$/,
    ],
    [{ asks: 'generals' }, 'messages', /is a whole number from 0 to 7: got nothing$/],
    [{ asks: 'generals', messages: 2, lossesMax: 3 }, 'lossesMax', /is at most 2, as many as are sent$/],
  ];
  for (const [written, field, why] of cases) {
    test(`${field === '' ? 'the whole' : field}: ${why.source}`, () => {
      assert.throws(() => readQuestion(written), { name: 'QuestionError', field, message: why });
    });
  }
});

const reported = fc.constantFrom('success', ['noKey', 'success'], 'any');
const call = fc.oneof(
  fc.record({ put: fc.constant('k'), value: fc.constantFrom(1, 2), reported }),
  fc.record({ increment: fc.constant('k'), reported }),
  fc.record({ remove: fc.constant('k'), reported }),
  fc.record({ get: fc.constant('k') }),
);
const semantics = fc.constantFrom(
  { semantics: 'maybe' },
  { semantics: 'atLeastOnce' },
  { semantics: 'atMostOnce', retries: 2 },
  { semantics: 'atMostTwice' },
  { semantics: 'exactlyOnce' },
  { semantics: 'exactlyOnce', deadline: true },
);

test('what the checker finds is what the contract of the semantics promises, of any small program', async () => {
  const questions = fc.record({
    semantics,
    initially: fc.constantFrom({}, { k: 5 }),
    program: fc.array(call, { minLength: 1, maxLength: 3 }),
    server: fc.record({
      cache: fc.constantFrom('memory', 'disk'),
      store: fc.constantFrom('memory', 'disk'),
      crashes: fc.constantFrom(0, 0, 1),
      gets: fc.constantFrom('cached', 'current'),
    }),
    network: fc.record({ duplicates: fc.boolean(), deliveriesMax: fc.constantFrom(1, 2) }),
  });
  await fc.assert(
    fc.property(questions, ({ semantics, program, ...rest }) => {
      const question = readQuestion({ ...rest, ...semantics, program: [...program, { get: 'k' }] });
      assert.ok(question.asks !== 'generals');
      const { possible, complete } = answerCalls(question, { states: 100_000 });
      assert.ok(complete);
      const found = possible.map(({ observed }) => JSON.stringify(observed));
      assert.deepEqual(found.sort(), [...promised(question)].sort());
    }),
    { numRuns: seedCount(15, 100), seed: 8 },
  );
});

test("the answers are those of Coterie's own client and server of request-reply, where those have the semantics", async () => {
  const unfiltered = fc.record({
    semantics: fc.constantFrom('maybe', 'atLeastOnce'),
    program: fc.array(
      call.filter((each) => !('increment' in each)),
      { minLength: 1, maxLength: 2 },
    ),
  });
  const filtered = fc.record({
    semantics: fc.constant('atMostOnce'),
    acknowledges: fc.constant(true),
    program: fc.array(call, { minLength: 1, maxLength: 2 }),
  });
  await fc.assert(
    fc.property(fc.oneof(unfiltered, filtered), fc.constantFrom(0, 1), ({ program, ...written }, crashes) => {
      const server = { store: 'memory', incarnations: true, crashes };
      const question = readQuestion({ ...written, program: [...program, { get: 'k' }], server });
      assert.ok(question.asks !== 'generals');
      const found = answerCalls(question, { states: 100_000 }).possible.map(({ observed }) => JSON.stringify(observed));
      assert.deepEqual(found.sort(), [...observedOfProduct(question)].sort());
    }),
    { numRuns: seedCount(5, 50), seed: 8 },
  );
});
