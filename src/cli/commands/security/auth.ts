import { printable } from '../../../kernel/text/printable.ts';
import { argumentWords, flagWords, shellLine } from '../../../runtimes/host/shell/words.ts';
import { authService, type Permission, PermissionType } from '../../../store/api/auth_pb.ts';
import type { Method } from '../../../store/api/codec.ts';
import { isUnbounded } from '../../../store/api/span.ts';
import { normalizePassword } from '../../../store/client/backends/password.ts';
import { connectBackend } from '../../../store/client/connection.ts';
import { bytesToJson, prefixEnd, toText } from '../../../store/client/kv/bytes.ts';
import { toKeyRange } from '../../../store/client/kv/selection.ts';
import type { Arguments } from '../../arguments.ts';
import { type Command, type Flag, UsageError } from '../../command.ts';
import {
  ENDPOINT_FLAGS,
  HEX_FLAG,
  parseConnectOptions,
  parseEndpoints,
  parseSelection,
  SELECTION_FLAGS,
} from '../../flags/store-access.ts';
import { diagnose } from '../../output/diagnosis.ts';
import { printResult } from '../../output/json.ts';
import type { Terminal } from '../../terminal.ts';

/** Describes a command that makes one call to etcd's Auth service. */
interface AuthCommand<Request, Response>
  extends Pick<Command, 'summary' | 'mayBeEmpty'>,
    Partial<Pick<Command, 'flags'>> {
  readonly example: string;
  readonly buildRequest?: (given: Arguments, terminal: Terminal) => Partial<Request> | Promise<Partial<Request>>;
  /** Formats the response of a read-only command. Commands without it print "done". */
  readonly describe?: (response: Response) => readonly [json: object, lines: readonly string[]];
}

const named = (given: Arguments) => ({ name: given.at(0) });
const userAndRole = (given: Arguments) => ({ user: given.at(0), role: given.at(1) });

export const auth: readonly Command[] = [
  command('auth enable', authService.authEnable, {
    summary: 'Enable authentication',
    example: '$0 user add root < password.txt\n  $0 user grant root root\n  $0 auth enable',
  }),
  command('auth disable', authService.authDisable, {
    summary: 'Disable authentication',
    example: '$0 auth disable --user root',
  }),
  command('auth status', authService.authStatus, {
    summary: 'Show whether authentication is enabled',
    example: '$0 auth status',
    describe: ({ enabled }) => [{ enabled }, [`authentication is ${enabled ? 'on' : 'off'}`]],
  }),
];

export const user: readonly Command[] = [
  command('user add NAME', authService.userAdd, {
    summary: 'Add a user, reading the password from stdin',
    flags: {
      'no-password': { help: 'Create the user without a password; it authenticates with a client certificate' },
    },
    example: '$0 user add ann < password.txt',
    buildRequest: async (given, terminal) =>
      given.has('no-password') ? { ...named(given), options: { noPassword: true } } : withPassword(given, terminal),
  }),
  command('user passwd NAME', authService.userChangePassword, {
    summary: "Change a user's password, reading it from stdin, and invalidate the user's tokens",
    example: '$0 user passwd ann < password.txt',
    buildRequest: withPassword,
  }),
  command('user grant NAME ROLE', authService.userGrantRole, {
    summary: "Grant a role to a user (the role 'root' has all permissions)",
    example: '$0 user grant ann shop',
    buildRequest: userAndRole,
  }),
  command('user revoke NAME ROLE', authService.userRevokeRole, {
    summary: 'Revoke a role from a user',
    example: '$0 user revoke ann shop',
    buildRequest: userAndRole,
  }),
  command('user get NAME', authService.userGet, {
    summary: "List a user's roles",
    example: '$0 user get ann',
    buildRequest: named,
    describe: ({ roles }) => [{ roles }, roles],
  }),
  command('user list', authService.userList, {
    summary: 'List all users',
    example: '$0 user list',
    describe: ({ users }) => [{ users }, users],
  }),
  command('user delete NAME', authService.userDelete, {
    summary: 'Delete a user',
    example: '$0 user delete ann',
    buildRequest: named,
  }),
];

export const role: readonly Command[] = [
  command('role add ROLE', authService.roleAdd, {
    summary: 'Add a role',
    example: '$0 role add shop',
    buildRequest: named,
  }),
  command('role grant ROLE USE KEY', authService.roleGrantPermission, {
    summary: 'Grant a role access to keys; USE is read, write or readwrite',
    flags: keyFlags('to grant access to every key'),
    example: '$0 role grant shop readwrite shop/ --prefix',
    buildRequest: (given) => ({
      role: given.at(0),
      permission: { type: parsePermissionType(given.at(1)), ...parseKeys(given, 2) },
    }),
  }),
  command('role revoke ROLE KEY', authService.roleRevokePermission, {
    summary: "Revoke a role's access to keys, given exactly as they were granted",
    flags: keyFlags('to revoke a grant of every key'),
    mayBeEmpty: ['KEY'], // etcdctl can grant a range that starts with the empty key
    example: '$0 role revoke shop shop/ --prefix',
    buildRequest: (given) => ({ role: given.at(0), ...parseKeys(given, 1) }),
  }),
  command('role get ROLE', authService.roleGet, {
    summary: "List a role's permissions",
    example: '$0 role get shop',
    buildRequest: named,
    describe: ({ permissions }) => [
      {
        permissions: permissions.map(({ type, key, end }) => ({
          type,
          ...bytesToJson('key', key),
          ...bytesToJson('end', end),
        })),
      },
      permissions.map((one) => `${one.type.toLowerCase()} ${describeKeys(one)}`),
    ],
  }),
  command('role list', authService.roleList, {
    summary: 'List all roles',
    example: '$0 role list',
    describe: ({ roles }) => [{ roles }, roles],
  }),
  command('role delete ROLE', authService.roleDelete, {
    summary: 'Delete a role',
    example: '$0 role delete shop',
    buildRequest: named,
  }),
];

function command<Request, Response>(
  usage: string,
  method: Method<Request, Response>,
  { summary, flags, mayBeEmpty = [], example, buildRequest, describe }: NoInfer<AuthCommand<Request, Response>>,
): Command {
  const words = usage.split(' ');
  return {
    name: words.slice(0, 2).join(' '),
    summary,
    arguments: words.slice(2),
    mayBeEmpty,
    flags: { ...flags, ...ENDPOINT_FLAGS },
    notes: `\nExample:\n\n  ${example}\n`,
    async run(given, terminal) {
      const [endpoints, options] = [parseEndpoints(given, terminal.env), parseConnectOptions(given, terminal.env)];
      const request = method.request.of(await buildRequest?.(given, terminal));
      const backend = connectBackend(endpoints, options);
      try {
        const response = await backend.request(method, request, describe !== undefined);
        const [json, lines] = describe?.(response) ?? [{ done: true }, ['done']];
        return printResult(given, terminal, json, lines.map((line) => `${printable(line)}\n`).join(''));
      } catch (error) {
        throw await diagnose(error, endpoints, options);
      } finally {
        await backend.close();
      }
    },
  };
}

/** Reads the password from stdin, because an argument would be visible in the process list. */
async function withPassword(given: Arguments, terminal: Terminal): Promise<{ name: string; password: string }> {
  const { name } = named(given);
  const typed = await terminal.askHidden?.([`Password for ${printable(name)}: `, 'Repeat the password: ']);
  const password = normalizePassword(typed ? confirmedPassword(typed) : await terminal.input());
  if (password === '') throw new UsageError("expected a password on stdin, but stdin was empty: add '< FILE'");
  return { name, password };
}

function confirmedPassword([password = '', repeated]: readonly string[]): string {
  if (password.trim() === '') throw new UsageError('no password was typed; nothing was changed');
  if (password !== repeated) throw new UsageError('the two passwords differ; nothing was changed');
  if (password.includes('\ufffd')) throw new UsageError('the password is not valid UTF-8: set the terminal to UTF-8');
  return password;
}

function keyFlags(purposeOfAll: string): Readonly<Record<string, Flag>> {
  return {
    ...SELECTION_FLAGS,
    prefix: { ...SELECTION_FLAGS.prefix, help: 'Select all keys that start with KEY' },
    all: {
      help: 'Select every key, in place of KEY',
      replacesArgument: purposeOfAll,
      excludes: ['prefix', 'range', 'hex'],
    },
    ...HEX_FLAG,
  };
}

function parseKeys(given: Arguments, at: number): Pick<Permission, 'key' | 'end'> {
  return toKeyRange(given.has('all') ? { prefix: '' } : parseSelection(given, at));
}

function parsePermissionType(typed: string): PermissionType {
  const found = PermissionType.find((type) => type.toLowerCase() === typed);
  if (found === undefined) throw new UsageError(`USE must be read, write or readwrite: got '${typed}'`);
  return found;
}

/** Formats a permission's key range as the arguments that `role grant` takes. */
function describeKeys({ key, end }: Permission): string {
  const typed = (flags: readonly string[]): string => shellLine(argumentWords([toText(key)], flags));
  if (end.length === 0) return typed([]);
  if (isUnbounded(end)) return key.length === 0 || isUnbounded(key) ? '--all' : `${typed([])} and all keys after it`;
  return typed(Buffer.compare(end, prefixEnd(key)) === 0 ? ['--prefix'] : flagWords('range', toText(end)));
}
