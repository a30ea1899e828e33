import type { Command } from '../../cli/command.ts';
import { callCommands } from '../../cli/commands/request-reply/call.ts';
import { withCrashRule } from '../../cli/flags/after-crash.ts';
import { parseHostPort } from '../../cli/flags/host-port.ts';
import { DEFAULT_SERVER } from '../../cli/flags/request-reply.ts';
import { splitList } from '../../runtimes/host/net/endpoint.ts';

const TRANSPORT = { value: 'udp|tcp', help: "Deprecated: use 'put' and 'get' for large values (default: udp)" };

/**
 * Splits the comma-separated `--server` value. A value with no items is returned whole, so that the address parser
 * rejects it.
 */
function listOf(servers: string): string[] {
  const listed = splitList(servers);
  return listed.length === 0 ? [servers] : listed;
}

/**
 * The `call` commands with the deprecated options of version 0.1: `--transport`, `--after-crash`, and several addresses
 * in `--server`.
 */
export const call: readonly Command[] = callCommands((servers, given) => ({
  server: listOf(servers).map((server) => parseHostPort(server, '--server', DEFAULT_SERVER)),
  transport: given.oneOf('transport', ['udp', 'tcp']) ?? 'udp',
})).map((command) => withCrashRule({ ...command, flags: { ...command.flags, transport: TRANSPORT } }, 'after-crash'));
