/** Generates docs/reference/cli.md and docs/reference/settings.md from the command definitions. */
import { COMMON_FLAGS } from '../../src/cli/arguments.ts';
import type { Command, Flag } from '../../src/cli/command.ts';
import type { Section } from '../../src/cli/commands/index.ts';
import { DIRECTORY_FLAG, takesDirectory } from '../../src/cli/flags/directory.ts';
import { NAMESPACE_FLAG } from '../../src/cli/flags/namespace.ts';
import { DATA_FLAGS, ENDPOINT_FLAGS } from '../../src/cli/flags/store-access.ts';
import { EXIT_CODES, flagSyntax, usageLine, VALUE_SYNTAX } from '../../src/cli/help.ts';

const GENERATED = '<!-- Generated from src/cli by `npm run api`. Do not edit. -->';
const DEFAULT = / \(default: (.*)\)$/;

export function cliPage(sections: readonly Section[]): string {
  const index = sections.flatMap(({ title, commands }) =>
    commands.map(({ name, summary }, at) => [at === 0 ? title : '', `[${name}](#${anchor(name)})`, prose(summary)]),
  );
  const streams = sections
    .flatMap(({ commands }) => commands)
    .filter(({ output }) => output === 'stream')
    .map(({ name }) => `\`${name}\``);
  return blocks(
    GENERATED,
    '# Command-line reference',
    'See [how to run `coterie`](../operations/install.md#the-coterie-command) in a project, in a checkout and on a server.\n' +
      '`coterie COMMAND --help` prints the same information.\n' +
      'Some flags can also be set in the environment or a config file: see [Settings](settings.md).',
    table(['Section', 'Command', 'Description'], index),
    '## Common flags',
    'Every command accepts these flags. With `--json`, an error is a JSON line on stderr with `code` and `message`.',
    flagTable(COMMON_FLAGS),
    '## Connection flags',
    'Commands that connect to a store accept these flags.',
    flagTable(ENDPOINT_FLAGS),
    '## Directory flag',
    'The commands that [work on an embedded store](../operations/embedded-cli.md) accept this flag. It is never read from the environment or a config file.',
    flagTable(DIRECTORY_FLAG),
    '## Namespace flag',
    'The commands for keys, leases, locks, elections, queues and crons accept this flag. Keys and names are then relative to the [namespace](../guide/namespaces.md).',
    flagTable(NAMESPACE_FLAG),
    'The other commands that reach a store refuse the flag. They also refuse `$COTERIE_NAMESPACE` and `namespace` in the config file, except for\n' +
      'those that only report, such as `status`, `doctor` and `member list`. An empty flag is an error. So is an empty variable, for the commands that accept the flag.',
    '## Values',
    VALUE_SYNTAX.map((line) => `- ${prose(line)}`).join('\n'),
    '## Exit codes',
    table(
      ['Code', 'Meaning'],
      EXIT_CODES.map(([code, meaning]) => [String(code), prose(meaning)]),
    ),
    'If the reader of its output stops early, as `head` does, a command still runs to its end and exits with its own code.\n' +
      `These commands stop quietly instead: ${streams.join(', ')}. \`backup -\` and \`collection export\` fail, because their output is incomplete.\n` +
      '`backup --every` stops with an error.',
    'If the output cannot be written for another reason, such as a full disk, a command prints an error and does not exit with 0.\n' +
      'Its changes still take effect. A server and `backup --follow` keep running in both cases.',
    ...sections.flatMap(({ title, commands }) => [`## ${title}`, ...commands.flatMap(commandBlocks)]),
  );
}

function commandBlocks(command: Command): string[] {
  const own = Object.entries(command.flags).filter(([name]) => !isListedOnce(command, name));
  const andNamespace = 'namespace' in command.flags ? ', and [`--namespace`](#namespace-flag)' : '';
  const orDirectory = takesDirectory(command) ? ' or [`--data`](#directory-flag)' : '';
  const paragraphs = command.notes
    .replaceAll('$0', 'coterie')
    .replace(/^\n|\n$/g, '')
    .split('\n\n');
  return [
    `### ${command.name}`,
    `${prose(command.summary)}.`,
    codeBlock(usageLine(command)),
    ...(own.length > 0 ? [flagTable(Object.fromEntries(own))] : []),
    ...(connects(command) ? [`Accepts the [connection flags](#connection-flags)${orDirectory}${andNamespace}.`] : []),
    ...paragraphs.map((text) => (text.startsWith('  ') ? codeBlock(text.replace(/^ {2}/gm, '')) : prose(text))),
  ];
}

export function settingsPage(sections: readonly Section[]): string {
  const commands = sections.flatMap((section) => section.commands);
  const own = commands.flatMap((command) => {
    const flags = Object.entries(command.flags).filter(
      ([name, { isSetting }]) => isSetting && !isListedOnce(command, name),
    );
    return flags.length === 0 ? [] : [`## ${command.name}`, settingsTable(flags)];
  });
  return blocks(
    GENERATED,
    '# Settings',
    'A setting is a flag that can also come from an environment variable or from the JSON file named by `--config`.\n' +
      'A flag overrides the environment, and the environment overrides the file. All commands can share one file: each\n' +
      'reads the fields that it knows, and a field that no command knows is an error.',
    '```json\n{ "name": "a", "data": "/var/lib/coterie", "quota": "2GiB", "record": true }\n```',
    'A list is a comma-separated string or a JSON array. `cluster` can also be an object that maps names to addresses.\n' +
      '`COTERIE_PASSWORD` supplies the password if `--user` has none. For the syntax of values and for the other flags,\n' +
      'see the [command-line reference](cli.md#values).',
    '## Commands that connect to a store',
    settingsTable(Object.entries(ENDPOINT_FLAGS)),
    '## Commands for keys, leases, locks, elections, queues and crons',
    settingsTable(Object.entries(NAMESPACE_FLAG)),
    'Commands that change or copy the whole store [refuse this setting](cli.md#namespace-flag).',
    ...own,
  );
}

function settingsTable(flags: readonly (readonly [string, Flag])[]): string {
  const rows = flags.map(([name, flag]) => [
    `\`${flagSyntax(name, flag)}\``,
    `\`COTERIE_${name.toUpperCase().replaceAll('-', '_')}\``,
    name === 'config' ? '' : `\`${name}\``,
    prose(DEFAULT.exec(flag.help)?.[1] ?? (flag.value === undefined ? 'false' : 'none')),
    prose(flag.help.replace(DEFAULT, '')),
  ]);
  return table(['Flag', 'Environment variable', 'Config field', 'Default', 'Description'], rows);
}

/** Whether a flag has its own section, in place of a row for each command. */
function isListedOnce(command: Command, flag: string): boolean {
  return flag === 'data' ? takesDirectory(command) : connects(command) && flag in DATA_FLAGS;
}

function connects({ flags }: Command): boolean {
  return 'endpoints' in flags;
}

function flagTable(flags: Readonly<Record<string, Flag>>): string {
  const rows = Object.entries(flags).map(([name, flag]) => [`\`${flagSyntax(name, flag)}\``, prose(flag.help)]);
  return table(['Flag', 'Description'], rows);
}

/** Converts help text to Markdown: quoted commands, flags and variables become code, and pages become links. */
function prose(text: string): string {
  return text.replace(
    /`[^`]*`|(?<!\w)'([^']*)'(?!\w)|docs\/([\w/-]+\.md)|--[a-z][a-z-]*…?|\$[A-Z_][A-Z\d_]*/g,
    (match, quoted, page) => {
      if (page !== undefined) return `[${match}](../${page})`;
      return match.startsWith('`') ? match : `\`${quoted || match}\``;
    },
  );
}

function anchor(heading: string): string {
  return heading.replaceAll(' ', '-');
}

function codeBlock(text: string): string {
  return `\`\`\`text\n${text}\n\`\`\``;
}

function table(header: readonly string[], rows: readonly (readonly string[])[]): string {
  const line = (cells: readonly string[]) => `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  return [header, header.map(() => '---'), ...rows].map(line).join('\n');
}

function blocks(...parts: readonly string[]): string {
  return `${parts.join('\n\n')}\n`;
}
