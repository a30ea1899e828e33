// Guard: the quick run includes this file.
/** CI's rounds must together run every long file. The parts of `.ci/run` are followed down to the files that they select. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { describe, test } from 'node:test';
import { parseArgs } from 'node:util';
import { parseWholeNumber, rotate, rotationOf, roundCount } from '../../scripts/test/rounds.ts';
import { select } from '../../scripts/test/select.ts';
import { skipWithoutPosix } from '../support/tools.ts';

const read = (path: string): string => readFileSync(path, 'utf8');

/** Found without the runner's code, so that a file that it overlooks is noticed. */
const LONG_FILES = globSync('{src,test}/**/*.long.test.ts', { exclude: ['**/node_modules'] })
  .map((file) => file.replaceAll('\\', '/'))
  .sort();
const GUARDS = LONG_FILES.filter((file) => /^\/\/ Guard: every round of CI includes this file\.$/m.test(read(file)));
const ROTATING = LONG_FILES.filter((file) => !GUARDS.includes(file));
const ROUNDS = Array.from({ length: roundCount() }, (_, round) => round);
const SELECTED = select(['.'], '.', ['long']).files;

/** Returns the files of `npm run test:long -- FLAGS`. */
function filesOf(...args: string[]): string[] {
  const options = { round: { type: 'string' }, guards: { type: 'boolean' }, 'skip-guards': { type: 'boolean' } };
  const rotation = rotationOf(parseArgs({ args, options }).values);
  return (rotation === null ? SELECTED : rotate(SELECTED, rotation)).toSorted();
}

const filesOfRound = (round: number): string[] => filesOf('--round', `${round}`);

test('the rounds together run each long file that is not a guard exactly once', () => {
  const files = ROUNDS.flatMap(filesOfRound).filter((file) => !GUARDS.includes(file));
  assert.deepEqual(files.sort(), ROTATING);
});

test('every round runs every guard', () => {
  assert.ok(GUARDS.includes('test/simulation/seeds.long.test.ts'), `the guards are: ${GUARDS}`);
  for (const round of ROUNDS)
    assert.deepEqual(
      filesOfRound(round).filter((file) => GUARDS.includes(file)),
      GUARDS,
    );
});

test('the rounds start over after the last one', () => {
  for (const round of ROUNDS) assert.deepEqual(filesOfRound(round + 7 * ROUNDS.length), filesOfRound(round));
});

test("a file's round does not depend on the other files", () => {
  const rotation = { round: 0, guards: 'skip' } as const;
  assert.deepEqual(
    rotate(ROTATING.slice(1), rotation),
    rotate(ROTATING, rotation).filter((file) => file !== ROTATING[0]),
  );
});

test('without a round, all long files run', () => {
  assert.deepEqual(filesOf(), LONG_FILES);
});

test('a round is a whole number, and so is the one in .ci/round', () => {
  for (const round of ['', ' 1', '-1', '+1', '1.0', '1e1', '0x1', '08', 'one', '1\n', '9007199254740993'])
    assert.throws(() => rotationOf({ round }), /--round must be a whole number/, JSON.stringify(round));
  parseWholeNumber('.ci/round', read('.ci/round').replace(/\n$/, ''));
});

describe('the parts of .ci/run', { skip: skipWithoutPosix() }, () => {
  const [QUICK, CHECK, CONFORMANCE] = ['test', 'run check -- --skip-quick', 'run conformance -- --short'];
  const LONG = 'run test:long -- ';

  /** Returns the arguments of each call of npm by the parts that the command `listParts` prints. Runs none. */
  function callsOf(listParts: string, round: number) {
    const script = `set -euo pipefail
      source .ci/parts.sh
      npm() { echo "$*"; }
      share_build() { :; }
      for part in $(${listParts}); do run_part "$part" ${round}; done`;
    const calls = execFileSync('bash', ['-c', script], { encoding: 'utf8' }).trimEnd().split('\n');
    const { long = [], others = [] } = Object.groupBy(calls, (call) => (call.startsWith(LONG) ? 'long' : 'others'));
    return { longFiles: long.flatMap((call) => filesOf(...call.slice(LONG.length).split(' '))).sort(), others };
  }

  test('run the short tests, the guards and one round, and in exactly one round the conformance tests', () => {
    let conformanceRuns = 0;
    for (const round of ROUNDS.map((each) => each + ROUNDS.length)) {
      const { longFiles, others } = callsOf(`usual_parts ${round}`, round);
      assert.deepEqual(longFiles, filesOfRound(round));
      assert.deepEqual(
        others.filter((call) => call !== CONFORMANCE),
        [QUICK, CHECK],
      );
      conformanceRuns += others.filter((call) => call === CONFORMANCE).length;
    }
    assert.equal(conformanceRuns, 1);
  });

  test("run everything exactly once in GitHub's workflow", () => {
    assert.match(
      read('.github/workflows/ci.yml'),
      /names=\$\(\.ci\/run --list .*part: \$\{\{ fromJSON\(needs\.parts\.outputs\.names\).*\.ci\/run "\$PART"/s,
    );
    assert.deepEqual(callsOf('.ci/run --list', 0), { longFiles: LONG_FILES, others: [QUICK, CHECK, CONFORMANCE] });
  });
});
