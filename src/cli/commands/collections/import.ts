import { type FileHandle, open } from 'node:fs/promises';
import { errorMessage } from '../../../kernel/realms.ts';
import { untilAborted } from '../../../store/api/calls/until-aborted.ts';
import { DIRECTORY_LIMIT_ADVICE } from '../../../store/api/request-size.ts';
import { isCoterieError } from '../../../store/client/kv/is-coterie-error.ts';
import type { Namespace } from '../../../store/facade/store.ts';
import { metadataPrefix } from '../../../store/recipes/collection/indexes/layout.ts';
import {
  EntryImport,
  type ImportCounts,
  type ImportProblem,
} from '../../../store/recipes/collection/transfer/import.ts';
import type { Arguments } from '../../arguments.ts';
import { type Command, CommandFailure, EXIT, UsageError } from '../../command.ts';
import {
  interruptionSignal,
  missingSlashHint,
  parseFile,
  parseTransferredPrefix,
} from '../../flags/collection-access.ts';
import { DATA_FLAGS, withNamespace } from '../../flags/store-access.ts';
import { MALFORMED_START_MAX } from '../../input/document-batches.ts';
import { spool } from '../../input/spool.ts';
import { pluralize } from '../../output/columns.ts';
import { printResult, printWarning } from '../../output/json.ts';
import { describeBytes, ProgressLine } from '../../output/progress-line.ts';
import type { Terminal } from '../../terminal.ts';
import { type ImportFormat, parseImportFormat } from './import-formats.ts';

const CHUNK_BYTES = 256 * 1024;
const ENTRIES_PER_SECOND_MAX = 1_000_000;

interface Input {
  /** Name of the input in messages. */
  readonly name: string;
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Size of the input, or null for a pipe. */
  readonly totalBytes: number | null;
}

interface ImportRequest {
  readonly prefix: string;
  readonly input: Input;
  readonly format: ImportFormat;
  readonly entriesPerSecond: number | undefined;
  readonly signal: AbortSignal | undefined;
}

export const importCommand: Command = {
  name: 'collection import',
  summary: 'Write entries or plain documents to a collection, and maintain its indexes',
  arguments: ['PREFIX'],
  optional: 'FILE',
  mayBeEmpty: ['PREFIX'],
  flags: {
    'key-field': { value: 'FIELD', help: 'Read plain documents, whose key is in this field, such as _id' },
    overwrite: { help: 'Replace entries that exist with another value, and their TTLs' },
    'assume-unindexed': { help: 'Import even if the user may not read whether the collection has indexes' },
    'entries-per-second': {
      value: 'N',
      help: 'Limit the rate, so that other requests stay quick (default: unlimited)',
    },
    ...DATA_FLAGS,
  },
  notes: `
Each line is an entry such as {"key":"u1","value":{"name":"Ada"}}, as 'collection export' writes it. The key is
given without PREFIX. "expiresAt" gives the entry a TTL, and an entry that has expired is skipped. Without FILE,
or with -, reads standard input. The input must be UTF-8.

With --key-field, the input is plain documents, as mongoexport writes them: one on each line, indented, or in an
array. The last two forms are limited to 64 MiB. Each document becomes a value. MongoDB's Extended JSON becomes
plain JSON: $oid, $date and $numberDecimal become strings, and $numberLong a number with all its digits.

The command does not know the collection's schema. It checks only that each value is JSON and fits the indexes
that the store has.

A line is refused if it is malformed, repeats the key of an earlier line, duplicates the value of a unique index,
or has a key that exists with another value. The command names each such line on standard error, goes on, and
exits with 1.

Entries are written in batches, each of which is atomic. An entry that already has its value is left unchanged,
so after an interruption or a correction you can run the same command again.

Example:

  echo '{"key":"u1","value":{"name":"Ada"}}' | $0 collection import users/
`,
  async run(given, terminal) {
    const prefix = parseTransferredPrefix(given);
    const format = parseImportFormat(given, terminal);
    const entriesPerSecond = given.number('entries-per-second', { min: 1, max: ENTRIES_PER_SECOND_MAX });
    const signal = interruptionSignal(given, terminal, 'the import is incomplete');
    const file = parseFile(given);
    const name = `'${file}'`;
    await using handle = file === null ? null : await open(file).catch(failToRead(name));
    const source = handle === null ? standardInput(terminal) : await fileInput(handle, name);
    await using spooled = (await needsSpooling(given, source)) ? await spool(readChunks(source, signal)) : null;
    const input = spooled === null ? source : await fileInput(spooled, source.name);
    const run = (store: Namespace): Promise<ImportCounts> =>
      importInto(store, { prefix, input, format, entriesPerSecond, signal }, given, terminal);
    const counts = await withNamespace(given, terminal, run, { signal });
    await printResult(given, terminal, counts, `${summary(counts, format)}\n`);
    return counts.refused === 0 ? EXIT.ok : EXIT.failed;
  },
};

/**
 * Returns whether piped input must be buffered before the data directory is opened. The import must not hold the
 * directory's lock while it waits for the pipe. Nor can it connect to an export that owns the directory and writes to
 * the pipe, because the export exits first.
 */
async function needsSpooling(given: Arguments, { totalBytes }: Input): Promise<boolean> {
  const directory = given.text('data');
  if (directory === undefined || totalBytes !== null) return false;
  const { isSharedByProgram } = await import('../../flags/directory-access.ts');
  return !(await isSharedByProgram(directory));
}

async function fileInput(handle: FileHandle, name: string): Promise<Input> {
  const stats = await handle.stat();
  const start = stats.isFile() ? 0 : undefined;
  const chunks = handle.createReadStream({ start, autoClose: false, highWaterMark: CHUNK_BYTES });
  return { name, chunks, totalBytes: stats.isFile() ? stats.size : null };
}

function standardInput(terminal: Terminal): Input {
  const chunks = terminal.inputChunks?.() ?? null;
  if (chunks === null) throw new UsageError('standard input is a terminal: give a FILE, or use a pipe');
  return { name: 'standard input', chunks, totalBytes: null };
}

async function importInto(
  store: Namespace,
  { prefix, input, format, entriesPerSecond, signal }: ImportRequest,
  given: Arguments,
  terminal: Terminal,
): Promise<ImportCounts> {
  const hint = await missingSlashHint(store, prefix);
  if (hint !== null) throw new UsageError(hint);
  using progress = new ProgressLine(terminal, given.has('json'));
  let readBytes = 0;
  let problemCount = 0;
  const running: EntryImport = await EntryImport.start(store, prefix, {
    signal,
    entriesPerSecond,
    overwrite: given.has('overwrite'),
    assumeUnindexed: given.has('assume-unindexed'),
    parse: format.parse,
    onProblem(problem) {
      printProblem(given, terminal, input, problem);
      problemCount += 1;
      if (problemCount === MALFORMED_START_MAX && !running.hasSeenEntry)
        throw new UsageError(`${input.name} ${format.mismatch}`);
    },
    onProgress: (soFar) =>
      progress.update(() => `importing: ${describeBytes(readBytes, input.totalBytes)}, ${summary(soFar, format)}`),
  }).catch((error) => {
    throw explainHiddenIndexes(error, given, prefix);
  });
  const chunks = readChunks(input, signal, (bytes) => {
    readBytes += bytes;
  });
  try {
    for await (const lines of format.split(chunks, input.name)) await running.add(lines);
  } catch (error) {
    if (running.hasSeenEntry && running.lastLine > 0) {
      const done = `the import stopped after line ${running.lastLine} (${summary(running.counts, format)})`;
      printWarning(given, terminal, `${done}. It is safe to run it again`);
    }
    throw error;
  }
  // A failed export leaves an empty file or pipe.
  if (running.lastLine === 0) printWarning(given, terminal, `${input.name} is empty`);
  return running.counts;
}

function explainHiddenIndexes(error: unknown, given: Arguments, prefix: string): unknown {
  if (!isCoterieError(error, 'permissionDenied')) return error;
  const keys = (given.text('namespace') ?? '') + metadataPrefix(prefix);
  const problem = `an import maintains indexes, so the user must be allowed to read and write the prefix '${keys}'`;
  const message = `${problem}: grant that, or pass --assume-unindexed if the collection has no indexes`;
  return Object.assign(new CommandFailure(message, { cause: error }), { code: error.code });
}

/** Yields the input's chunks. `signal` also aborts a read that is blocked on an empty pipe. */
async function* readChunks(
  { name, chunks }: Input,
  signal: AbortSignal | undefined,
  onRead?: (bytes: number) => void,
): AsyncGenerator<Uint8Array> {
  const iterator = chunks[Symbol.asyncIterator]();
  try {
    for (;;) {
      const { done, value } = await untilAborted(iterator.next().catch(failToRead(name)), signal);
      if (done) return;
      onRead?.(value.length);
      yield value;
    }
  } finally {
    // Closes the stream. This is not awaited, because it waits for a read that is in flight.
    iterator.return?.().catch(() => {});
  }
}

function printProblem(given: Arguments, terminal: Terminal, { name }: Input, problem: ImportProblem): void {
  const advice = adviceFor(given, problem);
  const element = problem.element === undefined ? '' : `, document ${problem.element}`;
  const message = `line ${problem.line} of ${name}${element}: ${problem.message}${advice}`;
  terminal.progress(null);
  terminal.warn(given.has('json') ? JSON.stringify({ ...problem, message }) : `coterie: ${message}`);
}

function adviceFor(given: Arguments, { code }: ImportProblem): string {
  if (code === 'exists') return ': to replace it, pass --overwrite';
  if (code !== 'tooLarge') return '';
  if (given.has('data')) return `. ${DIRECTORY_LIMIT_ADVICE}`;
  return '. You can raise the limit with maxRequestBytes of open(), or --max-request-bytes on every member';
}

function summary({ imported, overwritten, unchanged, expired, refused }: ImportCounts, { unit }: ImportFormat): string {
  return [
    `imported ${pluralize(imported, 'entry', 'entries')}`,
    ...(overwritten > 0 ? [`${overwritten} of them over an existing one`] : []),
    ...(unchanged > 0 ? [`${unchanged} unchanged`] : []),
    ...(expired > 0 ? [`${expired} expired`] : []),
    ...(refused > 0 ? [`${pluralize(refused, unit)} refused`] : []),
  ].join(', ');
}

function failToRead(name: string): (cause: unknown) => never {
  return (cause) => {
    throw new UsageError(`cannot read ${name}: ${errorMessage(cause).replace(/, \w+ '.*/s, '')}`, { cause });
  };
}
