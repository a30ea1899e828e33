import { printable } from '../../../kernel/text/printable.ts';
import { formatEndpoint } from '../../../runtimes/host/net/endpoint.ts';
import { flagWords } from '../../../runtimes/host/shell/words.ts';
import { describeMember } from '../../../store/client/backends/remote.ts';
import { credentialsFor } from '../../../store/client/connection.ts';
import { Members } from '../../../store/client/members.ts';
import type { Arguments } from '../../arguments.ts';
import { type Command, EXIT, type ExitCode } from '../../command.ts';
import { parseHostPort, refuseHttp, refuseHttps } from '../../flags/host-port.ts';
import { ENDPOINT_FLAGS, parseConnectOptions, parseEndpoints } from '../../flags/store-access.ts';
import { columns } from '../../output/columns.ts';
import { diagnose } from '../../output/diagnosis.ts';
import { printResult, toJsonLine } from '../../output/json.ts';
import { SuggestedCommands } from '../../output/suggestions.ts';
import type { Terminal } from '../../terminal.ts';
import { forceNewCluster } from './force-new-cluster.ts';
import { salvage } from './salvage.ts';

const NAME_FLAG = {
  name: { value: 'NAME', help: 'Name of the new member (default: the first letter never used as a name)' },
};

const list: Command = {
  name: 'member list',
  summary: 'List the members of the cluster',
  arguments: [],
  flags: ENDPOINT_FLAGS,
  notes: `
Shows the membership as known to the member that responds.

Example:

  $0 member list
`,
  async run(given, terminal) {
    const found = await withMembers(given, terminal, async (members) => members.list());
    if (given.has('json')) {
      await terminal.write(toJsonLine({ clusterId: found.clusterId, members: found.members.map(describeMember) }));
      return EXIT.ok;
    }
    const rows = found.members.map((listed) => {
      const { id, name, peerAddress, clientAddress, learner, predecessor } = describeMember(listed);
      const kind = `${learner ? 'learner' : 'voter'}${predecessor === undefined ? '' : ` (successor of ${predecessor})`}`;
      const names = listed.name === '' || listed.name === name ? name : `${name} (${listed.name})`;
      return [id.toString(16), names, peerAddress || '?', clientAddress || '?', kind];
    });
    await terminal.write(columns([['ID', 'MEMBER', 'PEERS', 'CLIENTS', 'KIND'], ...rows]));
    return EXIT.ok;
  },
};

const add: Command = {
  name: 'member add',
  summary: 'Add a member with the peer address HOST:PORT',
  arguments: ['HOST:PORT'],
  flags: { ...ENDPOINT_FLAGS, ...NAME_FLAG },
  notes: `
Prints the command that starts the new member. The member joins as a learner and is promoted to a voter once
it has caught up. Alternatively, run 'serve --join' on the new machine to do both in one step.

Example:

  $0 member add 127.0.0.1:32380
`,
  run: (given, terminal) => addMember(given, terminal, given.at(0), null),
};

const replace: Command = {
  name: 'member replace',
  summary: 'Replace a member with a new member at the peer address HOST:PORT',
  arguments: ['MEMBER', 'HOST:PORT'],
  flags: {
    ...ENDPOINT_FLAGS,
    name: { value: 'NAME', help: "Name of the new member (default: 'b.2' when replacing 'b', and so on)" },
  },
  notes: `
Use this when a member has lost its disk or its machine is being retired. Prints the command that starts the
new member. MEMBER is removed only after the new member has caught up and become a voter. Alternatively, run
'serve --join HOST:PORT --replace MEMBER' on the new machine to do both in one step.

Example:

  $0 member replace b 127.0.0.1:32380
`,
  run: (given, terminal) => addMember(given, terminal, given.at(1), given.at(0)),
};

const remove: Command = {
  name: 'member remove',
  summary: 'Remove a member from the cluster',
  arguments: ['MEMBER'],
  flags: ENDPOINT_FLAGS,
  notes: `
MEMBER is a name or an ID. The removed member stops. The request is rejected if too few of the remaining
members respond to form a quorum.

Example:

  $0 member remove c
`,
  run: (given, terminal) => changeOne(given, terminal, 'memberRemove', 'removed'),
};

const promote: Command = {
  name: 'member promote',
  summary: 'Promote a learner to a voter',
  arguments: ['MEMBER'],
  flags: ENDPOINT_FLAGS,
  notes: `
Needed only for learners added with 'etcdctl member add --learner'. Members added with 'member add' or 'serve
--join' are promoted automatically.

Example:

  $0 member promote d
`,
  run: (given, terminal) => changeOne(given, terminal, 'memberPromote', 'votes now'),
};

export const member: readonly Command[] = [list, add, replace, remove, promote, forceNewCluster, salvage];

async function withMembers<T>(given: Arguments, terminal: Terminal, use: (members: Members) => Promise<T>): Promise<T> {
  const endpoints = parseEndpoints(given, terminal.env);
  const options = parseConnectOptions(given, terminal.env);
  await using members = new Members(endpoints, options);
  try {
    return await use(members);
  } catch (error) {
    throw await diagnose(error, endpoints, options, { changesMembers: true });
  }
}

async function addMember(
  given: Arguments,
  terminal: Terminal,
  typed: string,
  replaces: string | null,
): Promise<ExitCode> {
  const at = formatEndpoint(parseHostPort(typed, 'HOST:PORT', '127.0.0.1:32380'));
  if (credentialsFor(parseEndpoints(given, terminal.env), parseConnectOptions(given, terminal.env)) === null) {
    refuseHttps(typed, 'HOST:PORT', 'pass --ca if the cluster uses TLS, or use http://');
  } else {
    refuseHttp(typed, 'HOST:PORT', 'the connection to the cluster');
  }
  const { member: added, members } = await withMembers(given, terminal, (cluster) =>
    cluster.add(at, given.text('name') ?? '', replaces),
  );
  const joinAddress =
    members.map(describeMember).find(({ clientAddress }) => clientAddress !== '')?.clientAddress ?? 'HOST:PORT';
  const usesTls = added.peerUrls[0]?.startsWith('https:') === true;
  const { name } = describeMember(added);
  const flags = [...flagWords('join', joinAddress), ...flagWords('name', name), ...flagWords('peer', at)];
  const start = new SuggestedCommands(given).serve(flags, usesTls);
  if (given.has('json')) {
    await terminal.write(toJsonLine({ member: describeMember(added), start }));
    return EXIT.ok;
  }
  const then = replaces === null ? '' : `, and ${printable(replaces)} will then be removed`;
  await terminal.write(
    `${printable(name)} was added as a learner. It will become a voter once it has caught up${then}. Start ` +
      `it:\n\n  ${start}\n`,
  );
  return EXIT.ok;
}

async function changeOne(
  given: Arguments,
  terminal: Terminal,
  how: 'memberRemove' | 'memberPromote',
  done: string,
): Promise<ExitCode> {
  const { id, name } = await withMembers(given, terminal, async (members) => {
    const found = await members.find(given.at(0));
    await members.change(how, found.id);
    return found;
  });
  return printResult(given, terminal, { id, name, done }, `${printable(name)}: ${done}\n`);
}
