/** Reads etcd's settings from the command line, the environment or the config file, with etcd's precedence. */

import { quoteUnlessKey } from '../../kernel/text/key-material.ts';
import { nearest } from '../../kernel/text/nearest.ts';
import { EtcdConfigError } from './errors.ts';
import { FlagValues } from './flag-values.ts';
import { OBSOLETE_FLAGS, SPELLINGS, typeOf } from './flags.ts';

/** Kubernetes sets variables such as ETCD_SERVICE_HOST and ETCD_PORT_2379_TCP for a service named etcd. */
const SERVICE_VARIABLE = /^ETCD_(\w+_)?(SERVICE_|PORT(_|$))/;

/** A config file replaces all flags and variables. A setting that is both a flag and a variable is an error. */
export async function readFlags(words: readonly string[], env: NodeJS.ProcessEnv): Promise<FlagValues> {
  const values = new FlagValues({ isFromFile: false });
  const typed = parseCommandLine(words, values);
  if (values.boolean('version')) return values;
  const file = values.text('config-file') ?? (env['ETCD_CONFIG_FILE'] || undefined);
  if (file === undefined) {
    readEnvironment(env, typed, values);
    return values;
  }
  const { readConfigFile } = await import('./config-file.ts');
  const fromFile = await readConfigFile(file);
  const others = [
    ...[...typed].map((spelling) => `--${spelling}`),
    ...[...SPELLINGS.keys()].map(variableOf).flatMap((variable) => (env[variable] ? `$${variable}` : [])),
  ].filter((source) => source !== '--config-file' && source !== '$ETCD_CONFIG_FILE');
  if (others.length > 0)
    fromFile.warnings.push(
      `as in etcd, the config file replaces all flags and variables: ignoring ${others.join(', ')}`,
    );
  return fromFile;
}

/** Parses the syntax of Go's `flag` package into `values`, and returns the spellings that were used. */
function parseCommandLine(words: readonly string[], values: FlagValues): Set<string> {
  const typed = new Set<string>();
  const rest = [...words];
  for (let word = rest.shift(); word !== undefined; word = rest.shift()) {
    if (word === '--' && rest.length === 0) break;
    const [, spelling, inline] = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(word) ?? [];
    if (spelling === undefined) throw notAFlag(word);
    typed.add(spelling);
    if (OBSOLETE_FLAGS.includes(spelling)) {
      values.addObsolete(spelling);
      continue;
    }
    const name = SPELLINGS.get(spelling);
    if (name === undefined) {
      const close = nearest(spelling, [...SPELLINGS.keys()]);
      const hint = close === null ? 'see docs/operations/etcd-command.md' : `did you mean --${close}?`;
      throw new EtcdConfigError(`unknown flag '--${spelling}': ${hint}`);
    }
    const text = inline ?? (typeOf(name) === 'boolean' ? 'true' : rest.shift());
    if (text === undefined) throw new EtcdConfigError(`--${spelling} needs a value`);
    values.set(name, { text, spelling, source: `--${spelling}` });
  }
  return typed;
}

function notAFlag(word: string): EtcdConfigError {
  const hint = /^(true|false)$/i.test(word) ? `a boolean flag takes its value after '=', as in --flag=${word}` : '';
  return new EtcdConfigError(
    `${quoteUnlessKey(word)} is not a valid flag: ${hint || 'etcd takes flags only, such as --name NAME'}`,
  );
}

function readEnvironment(env: NodeJS.ProcessEnv, typed: ReadonlySet<string>, values: FlagValues): void {
  const spellings = new Map([...SPELLINGS.keys(), ...OBSOLETE_FLAGS].map((each) => [variableOf(each), each]));
  for (const [variable, text] of Object.entries(env)) {
    // Images and install scripts use ETCD_VERSION for the release to download, so etcd does not read it as --version.
    if (!variable.startsWith('ETCD_') || !text || variable === 'ETCD_VERSION') continue;
    const spelling = spellings.get(variable);
    if (spelling === undefined) {
      if (!SERVICE_VARIABLE.test(variable)) values.warnings.push(`ignoring the unknown variable $${variable}`);
      continue;
    }
    if (typed.has(spelling))
      throw new EtcdConfigError(`$${variable} conflicts with --${spelling}: unset the variable or remove the flag`);
    const name = SPELLINGS.get(spelling);
    if (name === undefined) values.addObsolete(spelling);
    else values.set(name, { text, spelling, source: `$${variable}` });
  }
}

function variableOf(spelling: string): string {
  return `ETCD_${spelling.toUpperCase().replaceAll('-', '_')}`;
}
