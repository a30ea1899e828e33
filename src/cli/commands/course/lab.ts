import { relative, resolve } from 'node:path';
import { LABS } from '../../../lab/course/labs/index.ts';
import { totalPoints } from '../../../lab/course/score.ts';
import { createWorkspace, LANGUAGES } from '../../../lab/course/workspace.ts';
import { shellLine } from '../../../runtimes/host/shell/words.ts';
import { type Command, UsageError } from '../../command.ts';
import { isLabModule, loadLab } from '../../course/load-lab.ts';
import { REPLY_TIMEOUT_SECONDS_DEFAULT, runSolution, SECONDS_DEFAULT } from '../../course/run-solution.ts';
import { testSolution } from '../../course/test-solution.ts';
import { widthOf, wrappedColumns } from '../../output/columns.ts';
import { printResult } from '../../output/json.ts';

const list: Command = {
  name: 'lab list',
  summary: "List the course's labs, or the tests of one",
  arguments: [],
  more: 'LAB',
  flags: {},
  notes: `
Example:

  $0 lab list
`,
  async run(given, terminal) {
    const names = given.from(0);
    const labs = names.length === 0 ? LABS : await Promise.all(names.map((name) => loadLab(name)));
    const json = labs.map(({ name, summary, tests }) => ({
      name,
      summary,
      points: totalPoints(tests),
      tests: tests.map(({ name, points, description }) => ({ name, points, description })),
    }));
    const rows =
      names.length === 0
        ? [['LAB', 'TESTS', 'SUMMARY'], ...json.map(({ name, tests, summary }) => [name, tests.length, summary])]
        : [['TEST', 'POINTS', 'DESCRIPTION'], ...json.flatMap(({ tests }) => tests.map(Object.values))];
    const next = `\nto start: coterie lab new ${shellLine([names[0] ?? 'rpc'])}\n`;
    return printResult(given, terminal, { labs: json }, wrappedColumns(rows, widthOf(terminal)) + next);
  },
};

const ALIASES: Readonly<Record<string, string>> = { ts: 'typescript', py: 'python', golang: 'go' };

const create: Command = {
  name: 'lab new',
  summary: 'Create a directory with the handout and skeleton of a lab',
  arguments: ['LAB'],
  optional: 'DIRECTORY',
  flags: { lang: { value: 'LANGUAGE', help: 'typescript (the default), python, go, java, or other for no skeleton' } },
  notes: `
LAB is a name from 'lab list', or the module of your own lab (see docs/lab/new-labs.md). DIRECTORY defaults to
the lab's name, and must be new or empty.

Example:

  $0 lab new rpc --lang python
`,
  async run(given, terminal) {
    const [place] = given.from(1);
    const wanted = given.text('lang')?.toLowerCase() ?? 'typescript';
    const language = LANGUAGES.find((known) => known === wanted || known === ALIASES[wanted]);
    if (language === undefined)
      throw new UsageError(
        `--lang must be typescript, python, go or java (got '${wanted}'). For any other language, use --lang other, and test with --exec COMMAND`,
      );
    const name = given.at(0);
    const lab = await loadLab(name);
    const directory = place ?? lab.name;
    const manifest = { lab: isLabModule(name) ? relative(resolve(directory), resolve(name)) : name, language };
    const files = createWorkspace(directory, lab, manifest);
    const test = `coterie lab test ${shellLine([directory])}${language === 'other' ? ' --exec "COMMAND"' : ''}`;
    const firstSteps = lab.firstSteps?.length ? 'To start with small steps, add --first-steps --fail-fast.\n' : '';
    const text = `created ${directory}: ${files.join(', ')}\n\nREADME.md is the handout. To test your solution: ${test}\n${firstSteps}`;
    return printResult(given, terminal, { ...manifest, directory, files }, text);
  },
};

const SOLUTION_FLAGS: Command['flags'] = {
  logs: { help: 'Show what the solution writes to stderr' },
  exec: { value: 'COMMAND', help: 'Run this shell command in DIRECTORY, instead of the usual program' },
  lab: { value: 'LAB', help: 'Use this lab or module, instead of the one in lab.json' },
  'exec-timeout': { value: 'TIME', help: 'Real time after which one step counts as a hang (default: 10s)' },
};

const test: Command = {
  name: 'lab test',
  summary: 'Grade a solution to a lab',
  arguments: [],
  optional: 'DIRECTORY',
  flags: {
    only: {
      value: 'TESTS',
      isRepeatable: true,
      help: 'Run only these tests: separate them by commas, or repeat the flag',
    },
    'fail-fast': { help: 'Stop at the first test that fails, and explain it' },
    'first-steps': { help: "Run the lab's small first steps, which earn no points, instead of its tests" },
    seed: { value: 'N', help: "Derive other schedules, keys, values and nodes' parts from this number" },
    'safety-cap': { value: 'POINTS', help: 'The highest grade after a safety failure, such as a lost write' },
    ...SOLUTION_FLAGS,
    gradescope: { help: "Print the result in the format of Gradescope's results.json" },
  },
  notes: `
DIRECTORY defaults to the working directory. The trace of each failed test is saved in its folder 'failures'.
The solution runs with your permissions: grade other people's code in a container (see docs/lab/course.md).

Exit codes: 0 all tests pass, 1 a test fails, 2 usage error, a missing tool, or a solution that does not compile.

Examples:

  $0 lab test rpc --first-steps --fail-fast
  $0 lab test rpc --only one-client
`,
  run: testSolution,
};

const run: Command = {
  name: 'lab run',
  summary: 'Run a solution as real processes, under load and through kills',
  arguments: [],
  optional: 'DIRECTORY',
  flags: {
    seconds: { value: 'TIME', help: `Duration of the load, without the kills (default: ${SECONDS_DEFAULT})` },
    kills: { value: 'N', help: 'Kill and restart nodes this many times, as the handout allows (default: 0)' },
    'reply-timeout': {
      value: 'TIME',
      help: `Fail if a request has no reply after this time (default: ${REPLY_TIMEOUT_SECONDS_DEFAULT}s)`,
    },
    ...SOLUTION_FLAGS,
  },
  notes: `
Each node gets its own process, TCP port on loopback, and log on disk. The command keeps the clients busy, checks
that their history is linearizable, and prints throughput and latency. It gives no points. Throughput depends on
the size of the state, which every event passes to the program and back.

DIRECTORY defaults to the working directory. A failed history is saved in its folder 'failures'.

Exit codes: 0 the run passes, 1 it fails, 2 usage error, a missing tool, or a solution that does not compile,
3 interrupted or undecided.

Example:

  $0 lab run consensus --kills 2
`,
  run: runSolution,
};

export const lab: readonly Command[] = [list, create, test, run];
