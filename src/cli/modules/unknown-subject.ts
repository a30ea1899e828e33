/** Error messages for a lab command whose first argument is not a protocol, scenario or trace that it can run. */
import { existsSync, readdirSync, statSync } from 'node:fs';
import { basename, dirname, extname } from 'node:path';
import { shellLine } from '../../runtimes/host/shell/words.ts';
import type { Arguments } from '../arguments.ts';
import { CommandFailure, UsageError } from '../command.ts';
import { didYouMean } from '../output/did-you-mean.ts';
import { entryFile, folders, scenarioNames } from './catalogue.ts';
import { locate, modulesNamed } from './import-module.ts';

/** Throws unless the first argument is a protocol of the catalogue, or looks like the path of a file. */
export function requireProtocol(given: Arguments): void {
  refuseScenarioFile(given.at(0));
  const name = unknownName(given);
  if (name === null) return;
  if (scenarioNames().includes(name)) throw notAProtocol(name);
  const hint = suggestSubject(name, folders());
  throw new UsageError(
    `unknown protocol '${name}': ${hint ?? "give a name that 'coterie protocols' lists, or a module (.ts, .js)"}`,
  );
}

export function refuseScenarioFile(file: string): void {
  if (extname(file) === '.jsonc') throw notAProtocol(file);
}

function notAProtocol(scenario: string): UsageError {
  const word = shellLine([scenario]);
  const hasTrace = basename(scenario, '.jsonc') !== 'year-of-a-cluster';
  const commands = `'coterie sim ${word}'${hasTrace ? ` or 'coterie studio ${word} --seed 1'` : ''}`;
  return new UsageError(`${scenario} is a scenario of the simulator, and not a protocol: run ${commands}`);
}

/** Like `requireProtocol`, but also accepts a built-in scenario. */
export function requireProtocolOrScenario(given: Arguments): void {
  const name = unknownName(given);
  if (name === null) return;
  if (!scenarioNames().includes(name)) throw unknownScenario(name);
  refuseMistakeFlag(given);
}

export function unknownScenario(name: string): UsageError {
  const hint =
    suggestSubject(name, [...scenarioNames(), ...folders()]) ??
    `expected one of ${scenarioNames().join(', ')}, or a name that 'coterie protocols' lists.`;
  return new UsageError(`unknown scenario ${name}: ${hint} For your own file, write ./${name}`);
}

/** Suggests what the user meant: preferably a module file whose extension was omitted, or else a similar name. */
function suggestSubject(name: string, names: readonly string[]): string | null {
  const [module] = modulesNamed(name);
  return module === undefined ? didYouMean(name, names) : `did you mean ${module}?`;
}

/** Throws if a protocol or scenario is named in place of a trace. */
export function requireTrace(name: string): void {
  if (existsSync(name) || (entryFile(name) === null && !scenarioNames().includes(name))) return;
  const save = shellLine(['sim', name, '--seed', '1', '--trace', 'run.trace']);
  throw new CommandFailure(`${name} is not a trace: save one first, with 'coterie ${save}'`);
}

/**
 * Returns the first argument without its `@N` size if it is neither a catalogue protocol nor a file. Otherwise returns
 * null, also for a path that does not exist, because the code that reads the file reports that.
 */
function unknownName(given: Arguments): string | null {
  const typed = given.at(0);
  const name = typed.replace(/@[^@/\\.]*$/, '');
  if (entryFile(name) !== null) return null;
  if (!isFile(typed) && extname(name) === '') {
    requireVariant(name);
    if (/^[^/\\]*(?:\/mistake)?$/.test(name)) return name.replace(/\/mistake$/, '');
  }
  refuseMistakeFlag(given);
  return null;
}

/** Throws if `name` is `PROTOCOL/VARIANT` and that catalogue protocol has no such variant. */
function requireVariant(name: string): void {
  const [entry = '', variant] = name.split(/\/(.*)/);
  const index = entryFile(entry);
  if (variant === undefined || index === null || existsSync(name)) return;
  const files = readdirSync(dirname(index)).map((file) => basename(file, extname(file)));
  const known = files.filter((file) => entryFile(`${entry}/${file}`) !== null);
  const hint = didYouMean(variant, known, (file) => `${entry}/${file}`);
  throw new UsageError(`${entry} has no variant '${variant}': ${hint ?? 'see docs/lab/catalogue.md'}`);
}

function refuseMistakeFlag(given: Arguments): void {
  if (!given.has('mistake')) return;
  throw new UsageError(`--mistake applies only to the protocols that 'coterie protocols' lists (got '${given.at(0)}')`);
}

function isFile(path: string): boolean {
  const file = locate(path);
  return existsSync(file) && !statSync(file).isDirectory();
}
