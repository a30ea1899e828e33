/** Settings are flags that may also come from a `COTERIE_*` environment variable or a JSON config file. */

import { isRecord } from '../kernel/is-object.ts';
import { KEY_NOT_SHOWN } from '../kernel/text/key-material.ts';
import { nearest } from '../kernel/text/nearest.ts';
import { fieldPath, withoutSchema } from '../lab/located-json/parts.ts';
import type { Arguments } from './arguments.ts';
import { type Command, type Flag, UsageError } from './command.ts';
import { allCommands, commandsOf } from './commands/index.ts';
import { SCRIPT_BYTES_MAX } from './input/files.ts';
import { readText } from './input/text-input.ts';
import type { Terminal } from './terminal.ts';
import { notBoolean, parseBoolean } from './values/boolean.ts';

interface Setting {
  readonly value: string;
  /** Where the value came from, for error messages: the variable, or the file and line. */
  readonly source: string;
}

/**
 * Matches the values of variables such as COTERIE_PORT, which Kubernetes and Docker links set for a service named
 * coterie.
 */
const SERVICE_LINK = /^(?:tcp|udp|sctp):\/\//;

/** Runs a command with its settings. Flags override the environment, which overrides the config file. */
export async function runWithSettings(command: Command, typed: Arguments, terminal: Terminal): Promise<number> {
  if (settingsOf([command]).length === 0) return command.run(typed, terminal);
  const variables = await readEnvironment(command, terminal);
  const stored: [string, Setting][] = [];
  // `copy` has a second file for its source, whose `ca` is the flag --from-ca.
  for (const prefix of 'from-config' in command.flags ? ['', 'from-'] : ['']) {
    const file = typed.text(`${prefix}config`) ?? variables.get(`${prefix}config`)?.value;
    if (file === undefined) continue;
    for (const [name, setting] of await readConfig(command, file)) stored.push([prefix + name, setting]);
  }
  const all = new Map([...stored, ...variables]);
  const used = [...all].filter(([name]) => command.flags[name]?.isSetting && !typed.isTyped(name));
  const values = used.flatMap(([name, setting]) => asFlag(name, command.flags[name], setting));
  try {
    return await command.run(typed.withSettings(new Map(values)), terminal);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    const named = used.filter(([name]) => new RegExp(`--${name}(?![\\w-])`).test(error.message));
    error.message += named.map(([name, { source }]) => ` (--${name} is set by ${source})`).join('');
    throw error;
  }
}

function asFlag(name: string, flag: Flag | undefined, { value, source }: Setting): [string, string][] {
  if (flag?.value !== undefined) return [[name, value]];
  const isOn = parseBoolean(value);
  if (isOn === null) throw notBoolean(value, `${source}: ${name}`);
  return isOn ? [[name, '']] : [];
}

/** Reads the `COTERIE_*` variables. Unknown ones may belong to other programs, so only likely typos cause a warning. */
async function readEnvironment(command: Command, { env, warn }: Terminal): Promise<Map<string, Setting>> {
  const found = new Map<string, Setting>();
  for (const [variable, value] of Object.entries(env)) {
    if (!variable.startsWith('COTERIE_') || value === undefined || SERVICE_LINK.test(value)) continue;
    const name = variable.slice('COTERIE_'.length).toLowerCase().replaceAll('_', '-');
    // An empty variable counts as unset, unless the command judges the flag's empty value itself.
    if (value === '' && !command.flags[name]?.mayBeEmpty) continue;
    found.set(name, { value, source: `$${variable}` });
    const close = nearest(name, settingsOf([command]));
    if (close === null || (await isSetting(name, command))) continue;
    warn(`coterie: $${variable} is not a setting: did you mean $COTERIE_${close.toUpperCase().replaceAll('-', '_')}?`);
  }
  return found;
}

async function readConfig(command: Command, file: string): Promise<Map<string, Setting>> {
  const { readJson } = await import('../lab/located-json/read-json.ts');
  const text = await readText(file, `the settings in "${file}"`, UsageError, SCRIPT_BYTES_MAX);
  const form = 'the config file must be a JSON object, such as { "data": "./data", "record": true }';
  const { value: written, lines } = readJson(
    text,
    ({ line, what }) => new UsageError(`${file}:${line}: ${what}; ${form}`),
  );
  const all = withoutSchema(written);
  if (!isRecord(all)) throw new UsageError(`${file}: ${form}`);
  const found = new Map<string, Setting>();
  for (const [name, value] of Object.entries(all)) {
    const source = `${file}:${lines.get(fieldPath('', name)) ?? 1}`;
    if (name === 'config' || !(await isSetting(name, command))) throw unknownSetting(name, source, command);
    const items: unknown[] = name === 'cluster' && isRecord(value) ? membersOf(value, source) : [value].flat();
    if (items.some((item) => typeof item === 'object') || (typeof value === 'boolean' && command.flags[name]?.value))
      throw new UsageError(
        `${source}: ${name} must be ${command.flags[name]?.value ?? 'a string, a number, a boolean or a list of those'}: got ${name === 'key' ? KEY_NOT_SHOWN : JSON.stringify(value)}`,
      );
    if (value === '' && command.flags[name]?.isSetting) throw new UsageError(`${source}: ${name} must not be empty`);
    found.set(name, { value: items.join(','), source });
  }
  return found;
}

/**
 * Converts a config file's `cluster` object, `{ "a": "host:port" }`, to the `a=host:port` items of `--cluster`. The
 * object form matches the `cluster` option of the library's `open()`.
 */
function membersOf(cluster: object, source: string): string[] {
  return Object.entries(cluster).map(([member, address]) => {
    if (typeof address === 'string') return `${member}=${address}`;
    throw new UsageError(
      `${source}: the address of member '${member}' in "cluster" must be "host:port": got ${JSON.stringify(address)}`,
    );
  });
}

function unknownSetting(name: string, source: string, command: Command): UsageError {
  const close = nearest(
    name,
    settingsOf([command]).filter((other) => other !== 'config'),
  );
  const hint = close === null ? `see 'coterie ${command.name} --help'` : `did you mean '${close}'?`;
  return new UsageError(`${source}: unknown setting '${name}': ${hint}`);
}

/**
 * Returns whether any command has this setting, since all commands may share one config file. Checks the commands that
 * introduce settings first, because loading every command is slow.
 */
async function isSetting(name: string, command: Command): Promise<boolean> {
  if (settingsOf([command]).includes(name)) return true;
  for (const word of ['get', 'serve', 'up', 'copy']) if (settingsOf(await commandsOf(word)).includes(name)) return true;
  return settingsOf(await allCommands()).includes(name);
}

function settingsOf(commands: readonly Command[]): string[] {
  return commands.flatMap(({ flags }) => Object.keys(flags).filter((name) => flags[name]?.isSetting));
}
