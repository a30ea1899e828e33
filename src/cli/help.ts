import { COMMON_FLAGS } from './arguments.ts';
import { type Command, EXIT, type ExitCode, type Flag } from './command.ts';
import type { Section } from './commands/index.ts';
import { columns } from './output/columns.ts';

export const EXIT_CODES: readonly (readonly [ExitCode, string])[] = [
  [EXIT.ok, 'Success'],
  [EXIT.failed, 'Failure; for lab commands, a property is violated'],
  [EXIT.wrongUse, 'Usage error: invalid arguments, flags or input'],
  [
    EXIT.unknownOutcome,
    'A write got no response and may have been executed; for lab commands, the search was cut short',
  ],
  [EXIT.noSuchKey, "No such job or cron; for 'call', no such key"],
  [EXIT.overloaded, "The server is overloaded ('call' only)"],
  [EXIT.serverError, "Server error ('call' only)"],
  [EXIT.refused, "The server rejected the call ('call' only)"],
  [EXIT.unreachable, "The server is unreachable ('call' only)"],
];

export const VALUE_SYNTAX: readonly string[] = [
  'TIME is a duration such as 500ms, 1.5h or 1h30m. SIZE is a size such as 2GB or 1.5GiB.',
  "Addresses may start with 'http://' or 'https://'.",
  "Boolean flags also accept '=true' and '=false'.",
  "Put '--' before arguments that start with a dash.",
  'An empty argument or flag is refused, except where it is data, such as the VALUE of a key.',
];

export function commandHelp(command: Command): string {
  const flags = flagTable({ ...command.flags, ...(command.hasOwnSyntax ? {} : COMMON_FLAGS) });
  const notes = command.notes.replaceAll('$0', 'coterie');
  return `${command.summary}\n\nUsage: ${usageLine(command)}\n\nFlags:\n${flags}${notes}`;
}

export function usageLine(command: Command): string {
  return [`coterie ${command.name}`, ...argumentsOf(command), '[flags]', ...restOf(command)].join(' ');
}

export function flagSyntax(name: string, { value }: Flag): string {
  return value === undefined ? `--${name}` : `--${name} ${value}`;
}

/** Returns the help for a group of subcommands, such as `lease`. */
export function groupHelp(group: string, commands: readonly Command[]): string {
  return `Usage: coterie ${group} COMMAND [flags]

${commandTable(commands)}
Run 'coterie ${group} COMMAND --help' for a command's flags and an example.
`;
}

export function overview(sections: readonly Section[]): string {
  // Format all commands as one table, so that the summaries line up across sections.
  const rows = commandTable(sections.flatMap(({ commands }) => commands)).split('\n');
  const listing = sections.map(({ title, commands }) => `${title}:\n${rows.splice(0, commands.length).join('\n')}\n`);
  return `Coterie: a distributed, fault-tolerant, strongly consistent key-value store for your service's data, jobs and locks

Usage: coterie COMMAND [flags]

${listing.join('\n')}
Connecting:
  Commands find the store at --endpoints or $COTERIE_ENDPOINTS. The default is where 'serve' and 'up' listen:
  127.0.0.1, ports 2379, 12379 and 22379. For an embedded store, give --data DIR to the commands for keys, leases,
  collections, locks, elections, queues and crons, or to 'compact', 'purge' or 'backup'. They use the store of a
  service that runs with { shared: true }, or else open it. Commands that may never end, such as 'watch', need that
  service.

Namespaces:
  With --namespace or $COTERIE_NAMESPACE, the commands for keys, leases, collections, locks, elections, queues and
  crons work under that key prefix. Commands that change or copy the whole store refuse both.

Settings:
  The connection flags, and the flags of 'serve', 'up' and 'doctor', can also come from the environment or from the
  JSON file named by --config. For example, --record-to overrides $COTERIE_RECORD_TO, which overrides "record-to".

Values:
${VALUE_SYNTAX.map((line) => `  ${line}\n`).join('')}
Exit codes:
${table(EXIT_CODES.map(([code, meaning]) => [String(code), meaning]))}
With --json, an error is printed to stderr as a JSON line with a code and a message.
A page such as docs/README.md is in the directory of the package, such as node_modules/coterie.
Run 'coterie COMMAND --help' for a command's flags and an example, or --version for the version.
`;
}

function commandTable(commands: readonly Command[]): string {
  return table(
    commands.map((command) => {
      const { name, summary } = command;
      return [[name, ...argumentsOf(command), ...restOf(command)].join(' '), summary];
    }),
  );
}

function restOf({ rest }: Command): string[] {
  return rest === undefined ? [] : ['--', `${rest}…`];
}

function argumentsOf({ arguments: taken, optional, more }: Command): readonly string[] {
  if (optional !== undefined) return [...taken, `[${optional}]`];
  return more === undefined ? taken : [...taken, `[${more.replace(/…$/, '')}…]`];
}

function flagTable(flags: Readonly<Record<string, Flag>>): string {
  return table(Object.entries(flags).map(([name, flag]) => [flagSyntax(name, flag), flag.help]));
}

function table(rows: readonly (readonly [string, string])[]): string {
  return columns(rows.map((row) => ['', ...row]));
}
