import { writeFile } from 'node:fs/promises';
import { basename } from 'node:path';
import { equal } from '../../../kernel/data/equal.ts';
import { print } from '../../../kernel/data/print.ts';
import { errorMessage } from '../../../kernel/realms.ts';
import { printable } from '../../../kernel/text/printable.ts';
import {
  type Call,
  HistoryError,
  historyPage,
  ISOLATION_MODELS,
  type IsolationModel,
  OBJECT_MODELS,
  objectHistory,
  plainOperations,
  readHistory,
  TRANSACTION_MODELS,
} from '../../../lab/histories/index.ts';
import { initialValueProblem, readValue } from '../../../lab/histories/initial-value.ts';
import { hasFields } from '../../../lab/histories/read/form.ts';
import {
  CONSISTENCIES,
  type Consistency,
  type ShouldStop,
  type Verdict,
  verifyObject,
  verifyTransactions,
} from '../../../lab/histories/verdict.ts';
import { counted, grouped } from '../../../runtimes/check/counted.ts';
import type { Arguments } from '../../arguments.ts';
import { type Command, EXIT, type ExitCode, UsageError } from '../../command.ts';
import { readText } from '../../input/text-input.ts';
import { locateFile } from '../../modules/import-module.ts';
import { isFile, loadModel } from '../../modules/user-model.ts';
import { didYouMean } from '../../output/did-you-mean.ts';
import { toJsonLine } from '../../output/json.ts';
import type { Terminal } from '../../terminal.ts';
import { type DurationRule, SECOND_MS } from '../../values/duration.ts';

const MODELS = [...OBJECT_MODELS, ...TRANSACTION_MODELS] as const;
const SECONDS_DEFAULT = 60;
const TIME_LIMIT: DurationRule = { bareMs: SECOND_MS, minMs: 1, maxMs: 1_000_000 * SECOND_MS };

export const verify: Command = {
  name: 'verify',
  summary: 'Check a client history from any system against a consistency model',
  arguments: ['FILE'],
  flags: {
    model: { value: 'NAME', help: 'Data model of the history (required; see below)' },
    consistency: { value: 'LEVEL', help: 'Consistency level for object models (default: linearizable)' },
    isolation: { value: 'LEVEL', help: 'Isolation level for transaction models (default: strict-serializable)' },
    initial: { value: 'VALUE', help: 'Value before the first write, in JSON or EDN (default: nil)' },
    html: { value: 'OUT.html', help: 'Save a timeline of the history with the violation highlighted' },
    seconds: { value: 'TIME', help: `Stop after this time, such as 90 or 5m (default: ${SECONDS_DEFAULT})` },
  },
  notes: `
FILE is a history in JSON lines, a JSON array or Jepsen's EDN. Use - for stdin. See docs/reference/histories.md for
the formats, the models and levels, and how to write a model.

  Object models: ${OBJECT_MODELS.join(', ')}, or your own file (./my-model.ts)
  Transaction models: ${TRANSACTION_MODELS.join(', ')}
  Consistency levels: ${wrapped(CONSISTENCIES)}
  Isolation levels: ${wrapped(ISOLATION_MODELS)}

Exit codes: 0 the history is valid, 1 violation found, 2 usage error or unreadable history, 3 timed out or
undecided.

Example:

  $0 verify examples/histories/stale-read.edn --model register --html stale-read.html
`,
  async run(given, terminal) {
    const file = given.at(0);
    const name = given.text('model');
    if (name === undefined) throw new UsageError(`missing --model; expected one of: ${MODELS.join(', ')}`);
    const seconds = (given.duration('seconds', TIME_LIMIT) ?? SECONDS_DEFAULT * SECOND_MS) / SECOND_MS;
    const startedAt = performance.now();
    const check = await selectCheck(name, given);
    const calls = await readCalls(file, terminal);
    warnIfNothingIsKnown(file, calls, terminal);
    const verdict = withFileName(file, () => check(calls, stopAfter(seconds, terminal)));
    terminal.progress(null);
    if (given.has('html')) await draw(given.text('html') ?? '', file, verdict);
    const took = (performance.now() - startedAt) / 1000;
    const hint = given.has('initial') || isFile(name) ? '' : initialValueHint(verdict, calls);
    await terminal.write(
      given.has('json') ? asJson(file, name, verdict, took) : asText(file, verdict, took, given) + hint,
    );
    return EXIT_OF[verdict.verdict];
  },
};

const EXIT_OF: Readonly<Record<Verdict['verdict'], ExitCode>> = {
  holds: EXIT.ok,
  violated: EXIT.violated,
  unknown: EXIT.cutShort,
};

type Check = (calls: readonly Call[], shouldStop: ShouldStop) => Verdict;

/**
 * Returns the consistency or isolation check that the flags select. Called before the history file is read, so that a
 * bad flag is reported without first reading a large file.
 */
async function selectCheck(name: string, given: Arguments): Promise<Check> {
  const initial = parseInitial(given);
  const refuseInitial = (problem: string | null): void => {
    if (problem !== null)
      throw new UsageError(`--initial ${given.text('initial')} does not fit --model ${name}: ${problem}`);
  };
  const transactions = TRANSACTION_MODELS.find((model) => model === name);
  if (transactions !== undefined) {
    if (given.has('consistency'))
      throw new UsageError(`${name} is a transaction model: use --isolation, not --consistency`);
    const isolation = parseIsolation(given);
    if (initial !== undefined && transactions === 'list-append') refuseInitial('its lists always start empty');
    return (calls, shouldStop) => verifyTransactions(calls, { model: transactions, isolation, shouldStop, initial });
  }
  if (given.has('isolation'))
    throw new UsageError(
      `${name} is a model of single operations, not transactions: use --consistency, not --isolation`,
    );
  const consistency: Consistency = given.oneOf('consistency', CONSISTENCIES) ?? 'linearizable';
  if (isFile(name)) {
    if (initial !== undefined) refuseInitial("return the initial state from the model's init()");
    const model = await loadModel(name);
    return (calls, shouldStop) => verifyObject({ model, operations: plainOperations(calls) }, consistency, shouldStop);
  }
  const object = OBJECT_MODELS.find((model) => model === name);
  if (object === undefined) throw unknownModel(name);
  if (initial !== undefined) refuseInitial(initialValueProblem(object, initial));
  return (calls, shouldStop) => verifyObject(objectHistory(calls, object), consistency, shouldStop, initial);
}

/**
 * Parses `--initial`, the model's initial value. Returns undefined if the flag is absent or is `nil`, the default
 * value.
 */
function parseInitial(given: Arguments): unknown {
  const text = given.text('initial');
  try {
    return text === undefined ? undefined : (readValue(text) ?? undefined);
  } catch (cause) {
    if (!(cause instanceof HistoryError)) throw cause;
    throw new UsageError(`--initial must be one JSON or EDN value, such as 0, '"a b"' or '[1 2]': got '${text}'`, {
      cause,
    });
  }
}

/**
 * Suggests `--initial` if the check failed on a read that returned a value that no operation writes, while the model's
 * register was still nil. That value was probably in the register before the history began.
 */
function initialValueHint({ details: { state, cannotPlace } }: Verdict, calls: readonly Call[]): string {
  if (state !== null || !hasFields<'input' | 'output'>(cannotPlace)) return '';
  const { input, output = null } = cannotPlace;
  const isRead = hasFields<'type'>(input) && (input.type === 'read' || input.type === 'get');
  if (!isRead || output === null) return '';
  const mentions = (value: unknown): boolean => equal(value, output) || (Array.isArray(value) && value.some(mentions));
  if (calls.some(({ f, value }) => f !== 'read' && f !== 'get' && mentions(value))) return '';
  return `(nothing writes ${print(output)}: if that is the initial value, give it with --initial)\n`;
}

/** `snapshot` is short for `snapshot-isolation`. */
function parseIsolation(given: Arguments): IsolationModel {
  if (given.text('isolation')?.endsWith('snapshot') === true) {
    const whole = `${given.text('isolation')}-isolation`;
    const model = ISOLATION_MODELS.find((each) => each === whole);
    if (model !== undefined) return model;
  }
  return given.oneOf('isolation', ISOLATION_MODELS) ?? 'strict-serializable';
}

function unknownModel(name: string): UsageError {
  const hint = didYouMean(name, MODELS, (model) => `'${model}'`) ?? `expected ${MODELS.join(', ')}, or a file`;
  return new UsageError(`unknown model '${name}': ${hint}`);
}

function readStdin(terminal: Terminal): Promise<string> {
  return terminal.input().catch((cause: Error) => {
    throw new UsageError(`cannot read the history: ${cause.message}`, { cause });
  });
}

async function readCalls(file: string, terminal: Terminal): Promise<Call[]> {
  const text = file === '-' ? await readStdin(terminal) : await readText(locateFile(file), 'the history');
  return withFileName(file, () => readHistory(text));
}

/**
 * Warns if no operation is known to have succeeded. Operations with an unknown outcome may have happened in any order
 * or not at all, so such a history passes every check.
 */
function warnIfNothingIsKnown(file: string, calls: readonly Call[], terminal: Terminal): void {
  if (calls.some(({ outcome }) => outcome === 'ok')) return;
  const what = `no operation in ${file} is known to have succeeded, so the check passes trivially`;
  terminal.warn(
    `coterie: warning: ${what}: does the history lack its completion records (type ok, or a completeAt field)?`,
  );
}

/** Runs `work`, and rethrows its errors as usage errors that name the history file. */
function withFileName<T>(file: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    if (error instanceof HistoryError) throw new UsageError(`${file}: ${error.message}`, { cause: error });
    const why = errorMessage(error);
    throw new UsageError(`${file} cannot be checked: ${why}`, { cause: error });
  }
}

const PROGRESS_EVERY_MS = 100;

function stopAfter(seconds: number, terminal: Terminal): ShouldStop {
  const startedAt = performance.now();
  let shownAt = startedAt;
  return (progress) => {
    const now = performance.now();
    if (now - shownAt >= PROGRESS_EVERY_MS) {
      shownAt = now;
      const placed =
        progress === undefined
          ? ''
          : `, ${grouped(progress.placed)} of ${grouped(progress.operations)} operations ordered`;
      terminal.progress(`checking: ${((now - startedAt) / 1000).toFixed(1)} s of ${seconds}${placed}`);
    }
    return now - startedAt > seconds * 1000;
  };
}

async function draw(out: string, file: string, { verdict, text, bars, proof }: Verdict): Promise<void> {
  try {
    await writeFile(out, historyPage({ title: basename(file), verdict, text, bars, proof }));
  } catch (error) {
    throw new UsageError(`cannot write the HTML report: ${errorMessage(error)}`);
  }
}

function asText(file: string, { verdict, text, bars }: Verdict, seconds: number, given: Arguments): string {
  const clients = new Set(bars.map(({ client }) => client)).size;
  const counts = `${counted(bars.length, 'operation')} of ${counted(clients, 'client')}, in ${seconds.toFixed(1)} s`;
  const out = given.text('html');
  const hint = verdict === 'holds' ? '' : '(add --html OUT.html to see a timeline)\n';
  return (
    `${printable(file)}: ${verdict}. ` +
    `${counts}\n${text}\n${out === undefined ? hint : `timeline saved to ${printable(out)}\n`}`
  );
}

function asJson(file: string, model: string, { verdict, text, details, bars }: Verdict, seconds: number): string {
  return toJsonLine({ history: file, model, verdict, operations: bars.length, seconds, ...details, text });
}

function wrapped(names: readonly string[]): string {
  const lines: string[] = [''];
  for (const name of names) {
    const line = lines.at(-1) ?? '';
    if (line.length + name.length > 88) lines.push(`    ${name}`);
    else lines[lines.length - 1] = line === '' ? name : `${line}, ${name}`;
  }
  return lines.join(',\n');
}
