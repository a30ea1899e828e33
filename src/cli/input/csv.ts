/** Recognizes CSV in an input that should be JSON, and says how to convert it. */
import { readableEncoding } from '../../runtimes/host/decode-text.ts';
import { argumentWords, shellLine } from '../../runtimes/host/shell/words.ts';
import { UsageError } from '../command.ts';
import { textChunks } from './line-batches.ts';

/** An import gives up on an input that starts with this many malformed lines, so a later line cannot make it valid. */
export const MALFORMED_START_MAX = 10;
const SAMPLE_BYTES_MAX = 2 ** 20;

/** The converters of the package d3-dsv, by delimiter. In a tie the first wins, because fields often contain commas. */
const CONVERTERS: ReadonlyMap<string, readonly string[]> = new Map([
  ['\t', ['tsv2json']],
  [';', ['dsv2json', '-r', ';']],
  [',', ['csv2json']],
  ['|', ['dsv2json', '-r', '|']],
]);

/** A line that starts an object or an array. In CSV, a line may start with a GUID in braces, or a name in brackets. */
const JSON_START = /^\s*(?:\{(?![\da-f]{8}-)|\[(?![a-z][\w ]*\]))/i;
/** The end of a field's name, which shows that a line is a fragment of JSON. */
const JSON_NAME_END = /[^\s",;|]"\s*:/;
/** The sample may end inside the last one. */
const QUOTED_FIELD = /(?<=^|[\t;,|]) *"(?:[^"]|"")*"?/gm;

interface JsonInput {
  /** Names the input in messages. */
  readonly name: string;
  /** Null unless the input is a file that another program can read again. */
  readonly path: string | null;
}

/**
 * Passes the chunks on. It holds them back only until a line starts like JSON, so a slow pipe delays no valid line.
 * @throws UsageError if the input is CSV
 */
export async function* refusingCsv(chunks: AsyncGenerator<Uint8Array>, input: JsonInput): AsyncGenerator<Uint8Array> {
  const start: Uint8Array[] = [];
  // A `for await` would close `chunks` at the end of the sample.
  async function* readStart(): AsyncGenerator<Uint8Array> {
    for (let next = await chunks.next(); !next.done; next = await chunks.next()) {
      start.push(next.value);
      yield next.value;
    }
  }
  try {
    const lines = await readFirstLines(textChunks(readStart(), input.name));
    const converter = converterFor(lines, input);
    if (converter !== undefined) throw csvError(input, converter, readableEncoding(Buffer.concat(start)));
    yield* start;
    yield* chunks;
  } finally {
    await chunks.return(undefined);
  }
}

/** Returns the first lines that are not blank. It stops after one that starts like JSON, and gives up if they are too long. */
async function readFirstLines(texts: AsyncIterable<string>): Promise<string[]> {
  let sample = '';
  for await (const text of texts) {
    sample += text;
    const lines = firstLinesOf(sample.slice(0, sample.lastIndexOf('\n') + 1));
    if (lines.some(startsLikeJson) || lines.length === MALFORMED_START_MAX) return lines;
    if (sample.length >= SAMPLE_BYTES_MAX) return [];
  }
  return firstLinesOf(sample);
}

/** @param sample  UTF-8, with one character for each byte */
function firstLinesOf(sample: string): string[] {
  const lines = Buffer.from(sample, 'latin1').toString().replaceAll('\ufeff', '').split('\n');
  return lines.filter((line) => line.trim() !== '').slice(0, MALFORMED_START_MAX);
}

function startsLikeJson(line: string): boolean {
  return JSON_START.test(line);
}

/**
 * Chooses the delimiter that gives most records the same number of fields. A few may differ, such as a title. Returns
 * undefined if the lines are not CSV.
 */
function converterFor(lines: readonly string[], { path }: JsonInput): readonly string[] | undefined {
  const [first] = lines;
  if (first === undefined || JSON_NAME_END.test(first) || lines.some(startsLikeJson)) return undefined;
  const records = lines.join('\n').replace(QUOTED_FIELD, '').split('\n');
  // A file with one column has no delimiter.
  let best = /\.csv$/i.test(path ?? '') ? CONVERTERS.get(',') : undefined;
  let bestCount = records.length / 2;
  for (const [delimiter, converter] of CONVERTERS) {
    const widths = records.map((record) => record.split(delimiter).length).filter((width) => width > 1);
    const count = Math.max(0, ...widths.map((width) => widths.filter((other) => other === width).length));
    if (count > bestCount) [best, bestCount] = [converter, count];
  }
  return best;
}

function csvError({ name, path }: JsonInput, converter: readonly string[], encoding: string): UsageError {
  const encodingFlag = encoding === 'utf-8' ? [] : ['--input-encoding', encoding];
  const flags = ['-n', ...encodingFlag];
  const words = path === null ? flags : argumentWords([path], [...flags, '-o', `${path}.jsonl`]);
  const command = shellLine(['npx', '-p', 'd3-dsv', ...converter, ...words]);
  const result = path === null ? 'the result' : `'${path}.jsonl'`;
  const step = path === null ? 'pipe it through' : 'run';
  return new UsageError(
    `${name} is CSV, but an import reads JSON. Convert it, and import ${result} with --key-field COLUMN. ` +
      `It must be ${encoding.toUpperCase()}, with the column names on its first line, and every field becomes a string. ` +
      `To convert it, ${step}: ${command}`,
  );
}
