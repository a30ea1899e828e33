import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { parse } from './arguments.ts';
import { type Command, EXIT } from './command.ts';

const copy: Command = {
  name: 'copy',
  summary: 'Copy',
  arguments: ['FROM', 'TO'],
  flags: { times: { value: 'N', help: 'how often' }, quiet: { help: 'say nothing' } },
  notes: '',
  run: async () => EXIT.ok,
};

const VALID = 'Valid flags: --times, --quiet, --json, --help';

describe('the argument parser', () => {
  it('reads arguments and flags in any order', () => {
    const given = parse(copy, ['--times', '3', 'a', '--quiet', 'b']);
    assert.deepEqual([given.at(0), given.at(1)], ['a', 'b']);
    assert.equal(given.number('times', { min: 1, max: 9 }), 3);
    assert.equal(given.has('quiet'), true);
    assert.equal(given.has('json'), false);
  });

  it('treats words after -- as positional arguments', () => {
    const given = parse(copy, ['--', '-a', '--quiet']);
    assert.deepEqual([given.at(0), given.at(1)], ['-a', '--quiet']);
    assert.equal(given.has('quiet'), false);
  });

  it('takes negative numbers as arguments, with or without --', () => {
    for (const typed of [
      ['-5', '-12.5', '--quiet'],
      ['--quiet', '--', '-5', '-12.5'],
    ]) {
      const given = parse(copy, typed);
      assert.deepEqual([given.at(0), given.at(1), given.has('quiet')], ['-5', '-12.5', true]);
    }
    assert.equal(parse(copy, ['a', '-5', '--times', '-7']).text('times'), '-7');
  });

  it('ignores usage errors when --help is given', () => {
    assert.equal(parse(copy, ['--help', '--nonsense']).has('help'), true);
    assert.equal(parse(copy, ['-h']).has('help'), true);
  });

  for (const [typed, message] of [
    [[], 'copy takes FROM and TO: FROM and TO are missing'],
    [['a'], 'copy takes FROM and TO: TO is missing'],
    [['a', 'b', 'c'], "copy takes FROM and TO: unexpected 'c'; quote arguments that contain spaces"],
    [['a', 'b', '--time', '3'], `unknown flag '--time': did you mean --times? ${VALID}`],
    [['a', 'b', '--zzzzzzzzz'], `unknown flag '--zzzzzzzzz'. ${VALID}`],
    [['a', 'b', '--constructor'], `unknown flag '--constructor'. ${VALID}`],
    [['a', '-b'], "unknown flag '-b': put -- before arguments that start with '-'"],
    [['a', '-Qx7hT2'], "unknown flag '-Q': put -- before arguments that start with '-'"],
    [['a', '-hello'], "unknown flag '-h': put -- before arguments that start with '-'"],
    [['a', 'b', '--help=me'], "--help must be true or false (also yes or no, on or off, 1 or 0): got 'me'"],
    [['a', ''], 'TO must not be empty'],
    [['a', 'b', '--times', ''], '--times must not be empty'],
    [['a', 'b', '--times'], '--times needs a value: --times N'],
    [['a', 'b', '--times', '--quiet'], '--times needs a value: --times N'],
    [
      ['a', '--', 'b', '--times', '3'],
      "copy takes FROM and TO: unexpected '--times' and '3'; flags after -- are treated as arguments, so put --times before it",
    ],
    [
      ['--', 'a', 'b', '--quiet=1'],
      "copy takes FROM and TO: unexpected '--quiet=1'; flags after -- are treated as arguments, so put --quiet before it",
    ],
    [['--', 'a', 'b', '--x'], "copy takes FROM and TO: unexpected '--x'; quote arguments that contain spaces"],
    [['a', 'b', '--quiet=loud'], "--quiet must be true or false (also yes or no, on or off, 1 or 0): got 'loud'"],
    [['a', 'b', '--quiet', 'true'], "too many arguments: if 'true' is the value of --quiet, write --quiet=true"],
    [['a', 'b', '--quiet', '--quiet'], '--quiet may be given only once'],
  ] as const) {
    it(`refuses ${typed.join(' ')}`, () => {
      assert.throws(() => parse(copy, typed), { code: 'wrongUse', message });
    });
  }

  it('rejects a non-numeric or out-of-range number', () => {
    for (const times of ['x', '0', '10', '1.5', '-1']) {
      const given = parse(copy, ['a', 'b', `--times=${times}`]);
      assert.throws(() => given.number('times', { min: 1, max: 9 }), {
        message: `--times must be an integer from 1 to 9: got '${times}'`,
      });
    }
    const negative = parse(copy, ['a', 'b', '--times', '-1']);
    assert.throws(() => negative.number('times', { min: 1, max: 9 }), { message: /from 1 to 9: got '-1'$/ });
  });
});
