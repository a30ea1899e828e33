import { existsSync } from 'node:fs';
import { extname, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { errorMessage } from '../../../kernel/realms.ts';
import { printable } from '../../../kernel/text/printable.ts';
import { checkNewStorePath } from '../../../runtimes/host/directory/new-store-path.ts';
import { flagWords, shellLine } from '../../../runtimes/host/shell/words.ts';
import { LocalCluster } from '../../../store/admin/local-cluster.ts';
import {
  LOCAL_HOST,
  type LocalNode,
  type LocalServing,
  localNodes,
  PORT_STEP,
} from '../../../store/admin/local-member.ts';
import { checkPort } from '../../../store/admin/ports.ts';
import { WITHOUT_TLS } from '../../../store/api/security/options.ts';
import type { ConnectOptions } from '../../../store/client/connection.ts';
import type { Arguments } from '../../arguments.ts';
import { type Command, CommandFailure, EXIT, settings, UsageError } from '../../command.ts';
import { CONSOLE_FLAG, parseConsoleMode } from '../../flags/console.ts';
import { parseHostPort } from '../../flags/host-port.ts';
import { MAINTENANCE_FLAGS, parseMaintenance } from '../../flags/maintenance.ts';
import { MONITORED_NAMESPACES_FLAG, parseMonitoredNamespaces } from '../../flags/namespace.ts';
import {
  ADVERTISE_FLAG,
  advertisedHost,
  callFlags,
  parseRequestReply,
  REQUEST_REPLY_FLAGS,
} from '../../flags/request-reply.ts';
import { parseRequestLimits, REQUEST_SIZE_FLAG } from '../../flags/request-size.ts';
import { parseConnectOptions } from '../../flags/store-access.ts';
import { clientWords, readSecurity, SECURITY_FLAGS, securityWords, TLS_FLAGS } from '../../flags/tls.ts';
import { consoleUrl } from '../../output/console-url.ts';
import { toJsonLine } from '../../output/json.ts';
import { nextSteps } from '../../output/next-steps.ts';
import type { Terminal } from '../../terminal.ts';

const MAIN = fileURLToPath(new URL(`../../main${extname(import.meta.url)}`, import.meta.url));

export const up: Command = {
  name: 'up',
  summary: 'Start a local cluster, with one process per member',
  arguments: [],
  flags: settings({
    nodes: { value: 'N', help: 'Number of members, from 1 to 7 (default: 3)' },
    data: { value: 'DIR', help: "Keep each member's data in DIR/NAME (default: ./coterie-data/up)" },
    'client-port': { value: 'PORT', help: 'Client port of the first member (default: 2379)' },
    ...MONITORED_NAMESPACES_FLAG,
    ...CONSOLE_FLAG,
    ...SECURITY_FLAGS,
    ...REQUEST_REPLY_FLAGS,
    ...ADVERTISE_FLAG,
    ...MAINTENANCE_FLAGS,
    ...REQUEST_SIZE_FLAG,
  }),
  output: 'log',
  notes: `
A majority of the members must be running: 3 members tolerate one failure, and 5 tolerate two. Members are
named a, b, c, and so on. Member i (counting from 0) listens for clients on PORT + 10000·i and for peers on
the next port. The --request-reply port is offset in the same way.

Ctrl-C stops all members. Run the command again to restart the cluster with its data. A member that exits is
reported but not restarted. After you have removed the member with the last letter, lower --nodes. After any
other removal or a replacement, start each member with '$0 serve' and its --name, --data, --client and --peer.

Example:

  $0 up --nodes 3
`,
  async run(given, terminal) {
    const count = given.number('nodes', { min: 1, max: 7 }) ?? 3;
    const clientPort = given.number('client-port', { min: 1, max: 65_534 }) ?? 2379;
    checkHighest(count, clientPort, clientPort + 1, '--client-port');
    const serving = await servingOf(given);
    const { requestReplyPort: calls } = serving;
    if (calls !== null) checkHighest(count, calls, calls, '--request-reply');
    const directory = given.text('data') ?? './coterie-data/up';
    if (!existsSync(directory)) await checkNewStorePath(directory);
    const nodes = localNodes(count, clientPort, resolve(directory), serving);
    await checkPorts(nodes);
    const [called = null] = nodes.map(({ requestReply }) => requestReply);
    const reporting = {
      json: given.has('json'),
      tlsFlags: clientWords(given),
      again: `coterie up ${given.commandLine({ json: null })}`.trimEnd(),
      callFlags: called === null ? null : callFlags(given, called),
      consoleUrl: consoleUrl(parseConsoleMode(given), {
        listen: { host: LOCAL_HOST, port: clientPort },
        credentials: readSecurity(given).tls?.credentials,
      }),
    };
    return runCluster(nodes, terminal, reporting, parseConnectOptions(given, terminal.env, []));
  },
};

function checkHighest(count: number, first: number, firstNeeded: number, flag: string): void {
  const highest = firstNeeded + PORT_STEP * (count - 1);
  if (highest <= 65_535) return;
  throw new UsageError(
    `${count} members starting at port ${first} would need port ${highest}, above 65535: choose a lower ${flag}`,
  );
}

/**
 * Validates the flags that `up` forwards to each member's `serve` process, before any member starts, and returns them.
 */
async function servingOf(given: Arguments): Promise<LocalServing> {
  readSecurity(given).tls?.credentials.requireMember(LOCAL_HOST);
  const read = await parseRequestReply(given, LOCAL_HOST, advertisedHost(given));
  parseMaintenance(given);
  parseRequestLimits(given);
  parseConsoleMode(given);
  parseMonitoredNamespaces(given.text('monitored-namespaces'), '--monitored-namespaces');
  const flags = Object.keys({
    ...REQUEST_REPLY_FLAGS,
    ...MAINTENANCE_FLAGS,
    ...REQUEST_SIZE_FLAG,
    ...ADVERTISE_FLAG,
    ...CONSOLE_FLAG,
    ...MONITORED_NAMESPACES_FLAG,
  }).flatMap((flag) => {
    const value = flag === 'request-reply' ? undefined : given.text(flag);
    return value === undefined ? [] : flagWords(flag, value);
  });
  const inlineKeys = Object.keys(TLS_FLAGS).filter((flag) => given.text(flag)?.includes('PRIVATE KEY-----'));
  return {
    requestReplyPort: read?.port ?? null,
    flags: [...flags, ...securityWords(given, inlineKeys)],
    secrets: new Map(inlineKeys.map((flag) => [flag, given.text(flag) ?? ''])),
  };
}

/** Checks all ports before any member starts, so that a failed start leaves no data directories behind. */
async function checkPorts(nodes: readonly LocalNode[]): Promise<void> {
  for (const { name, client, peer, requestReply } of nodes) {
    const listeners = { clients: client, 'request-reply': requestReply, peers: nodes.length > 1 ? peer : null };
    try {
      for (const who of ['clients', 'request-reply', 'peers'] as const) {
        const at = listeners[who];
        if (at !== null) await checkPort(parseHostPort(at, `the address for ${who}`), who);
      }
    } catch (error) {
      throw new CommandFailure(`member ${name} did not start: ${errorMessage(error)}`);
    }
  }
}

function describeSurvival(members: number, failures: number): string {
  if (failures > 0) return `the cluster tolerates the failure of any ${failures} of its ${members} members`;
  return 'the cluster tolerates no failures: use 3 members to tolerate one';
}

function describeConsole(url: string | null, members: number): string {
  if (url === null) return '';
  return `web console at ${url}${members === 1 ? '' : " (or at any other member's client address)"}\n`;
}

interface Reporting {
  readonly json: boolean;
  /** TLS flags that clients need. Empty without TLS. */
  readonly tlsFlags: readonly string[];
  /** Command line that restarts this cluster. */
  readonly again: string;
  /** Flags that `coterie call` needs to reach the cluster, or null if the UDP request-reply listener is off. */
  readonly callFlags: readonly string[] | null;
  /** Address of the first member's web console, or null if the console is off. */
  readonly consoleUrl: string | null;
}

/** Runs the cluster until the command is interrupted or all members have exited, and prints its events. */
async function runCluster(
  nodes: readonly LocalNode[],
  terminal: Terminal,
  reporting: Reporting,
  connectOptions: ConnectOptions,
): Promise<typeof EXIT.ok> {
  const report = (event: object, text: string): Promise<void> =>
    terminal.write(reporting.json ? toJsonLine(event) : text);
  const cluster = new LocalCluster(nodes, {
    main: MAIN,
    connectOptions,
    onLog: (line) => terminal.warn(line),
    onServing: ({ name, client, peer, requestReply }, pid) => {
      const calls = requestReply === null ? '' : `, request-reply on ${requestReply}`;
      const event = { event: 'serving', name, pid, client, peer, ...(requestReply !== null && { requestReply }) };
      return report(event, `${name}: pid ${pid}, clients on ${client}, peers on ${peer}${calls}\n`);
    },
    onExit: ({ name, serveFlags, secrets }, { pid, code, signal, isRemoved }) => {
      const how = signal === null ? `with code ${code}` : `on ${signal}`;
      const flags = [...serveFlags, ...secrets.keys().map((flag) => `--${flag}=FILE`)];
      const advice = isRemoved ? '' : `; to restart it:\n  coterie serve ${shellLine(flags)}`;
      return report({ event: 'exited', name, pid, code, signal }, `${name}: pid ${pid} exited ${how}${advice}\n`);
    },
  });
  const supervise = async (): Promise<never> => {
    const leader = await cluster.start();
    if (reporting.tlsFlags.length === 0) terminal.warn(`the cluster ${WITHOUT_TLS}`);
    const clients = nodes.map(({ client }) => client);
    const failuresSurvived = Math.floor((clients.length - 1) / 2);
    const text = `ready: leader ${printable(leader)}\n${describeSurvival(clients.length, failuresSurvived)}\n`;
    const next = nextSteps(clients, reporting.callFlags, reporting.tlsFlags, terminal.isTty);
    const consoleLine = describeConsole(reporting.consoleUrl, clients.length);
    await report({ event: 'ready', leader, failuresSurvived }, `${text}${consoleLine}${next}`);
    await cluster.allExited();
    throw new CommandFailure(`all members have exited; their data is kept. To restart them, run: ${reporting.again}`);
  };
  try {
    await Promise.race([terminal.interrupted(), supervise()]);
    return EXIT.ok;
  } finally {
    await cluster.stop();
  }
}
