import { appendFileSync } from 'node:fs';
import { errorMessage } from '../../kernel/realms.ts';
import { givenPath } from '../../runtimes/host/given-path.ts';
import type { Log } from '../../runtimes/host/log.ts';
import type { FlagValues } from '../../store/etcd/flag-values.ts';
import { createLogger } from '../output/logger.ts';
import { backgroundLines, lossyLines, streamLines } from '../output/lossy-lines.ts';
import type { Terminal } from '../terminal.ts';

const LEVELS = ['debug', 'info', 'warn', 'error', 'dpanic', 'panic', 'fatal'] as const;
/** Values of `--log-outputs` that mean stderr. They include the journal, which receives stderr under systemd. */
const STDERR_OUTPUTS = ['default', 'stderr', 'systemd/journal', '/dev/stderr'];

/** Creates the member's logger from `--log-level`, `--log-format` and `--log-outputs`. */
export function createEtcdLog(values: FlagValues, name: string, terminal: Terminal): Log {
  const levelMin = LEVELS.indexOf(parseLevel(values));
  const form = values.oneOf('log-format', ['json', 'console']) === 'json' ? 'json' : 'text';
  const outputs = values.list('log-outputs').map((output) => (STDERR_OUTPUTS.includes(output) ? 'stderr' : output));
  const distinct = [...new Set(outputs.length === 0 ? ['stderr'] : outputs)];
  const write = toAll(distinct.map((output) => writerOf(output, values, terminal)));
  const log = createLogger(name, form, write, toAll(distinct.map(requestWriterOf)));
  return (line, fields) => {
    if (fields?.event === 'audit' || LEVELS.indexOf(fields?.level ?? 'info') >= levelMin) log(line, fields);
  };
}

function toAll(writers: readonly ((line: string) => void)[]): (line: string) => void {
  return (line) => {
    for (const write of writers) write(line);
  };
}

function requestWriterOf(output: string): (line: string) => void {
  if (output === 'stderr') return streamLines(process.stderr);
  return output === 'stdout' || output === '/dev/stdout' ? streamLines(process.stdout) : backgroundLines(output);
}

/** Parses `--log-level` as etcd does: in any letter case, and with `warning` as an alias of `warn`. */
function parseLevel(values: FlagValues): (typeof LEVELS)[number] {
  const given = values
    .text('log-level')
    ?.toLowerCase()
    .replace(/^warning$/, 'warn');
  return LEVELS.find((level) => level === given) ?? values.oneOf('log-level', LEVELS) ?? 'info';
}

function writerOf(output: string, values: FlagValues, terminal: Terminal): (line: string) => void {
  if (output === 'stderr') return (line) => terminal.warn(line);
  if (output === 'stdout' || output === '/dev/stdout') return lossyLines((text) => terminal.write(text));
  const { path } = givenPath(output);
  try {
    appendFileSync(path, '');
  } catch (error) {
    throw values.error('log-outputs', `has a file that cannot be written: ${errorMessage(error)}`);
  }
  return (line) => {
    try {
      appendFileSync(path, `${line}\n`);
    } catch {
      terminal.warn(line); // a full disk must not stop the member, or lose the line that reports it
    }
  };
}
