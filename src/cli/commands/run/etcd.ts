import { VERSION } from '../../../kernel/version.ts';
import { EtcdConfigError, EtcdMemberError } from '../../../store/etcd/errors.ts';
import { readFlags } from '../../../store/etcd/read-flags.ts';
import { type Command, EXIT } from '../../command.ts';
import { stdoutWriter } from '../../output/output-file.ts';

export const etcd: Command = {
  name: 'etcd',
  summary: "Start a member from etcd's flags, environment variables or config file",
  arguments: [],
  hasOwnSyntax: true,
  flags: {
    name: { value: 'NAME', help: 'Member name (default: default)' },
    'data-dir': { value: 'DIR', help: 'Data directory (default: NAME.etcd)' },
    'listen-client-urls': { value: 'URL,…', help: 'Where to listen for clients (default: http://localhost:2379)' },
    'advertise-client-urls': { value: 'URL,…', help: 'Client URLs that the member list shows' },
    'listen-peer-urls': { value: 'URL,…', help: 'Where to listen for other members (default: http://localhost:2380)' },
    'initial-advertise-peer-urls': { value: 'URL,…', help: 'URLs at which other members reach this one' },
    'initial-cluster': { value: 'NAME=URL,…', help: 'Members at the first start (default: only this one)' },
    'initial-cluster-state': { value: 'STATE', help: "new, or existing after 'etcdctl member add' (default: new)" },
    'config-file': { value: 'FILE', help: 'Read all settings from this YAML file, and ignore flags and variables' },
    version: { help: 'Show the etcd version that this program reports' },
  },
  output: 'log',
  notes: `
Replaces the etcd command in a systemd unit or a static pod. Every flag of etcd 3.4 to 3.7 is recognized, also
as a variable such as $ETCD_DATA_DIR. Tuning flags without a counterpart are ignored and logged, and a security
flag that cannot be enforced is an error: see docs/operations/etcd-command.md.

Coterie cannot open etcd's data directory, or join a cluster of etcd members. On such a directory this command
changes nothing, and prints the steps to migrate.

Example:

  $0 etcd --name a --data-dir ./a.etcd
`,
  async run(given, terminal) {
    const values = await readFlags(given.rest, terminal.env);
    // The server is imported lazily, so that other commands do not load the storage engine.
    if (values.boolean('version')) {
      const { ETCD_API_VERSION } = await import('../../../store/server/services/maintenance.ts');
      await stdoutWriter(terminal)(`etcd Version: ${ETCD_API_VERSION}\nCoterie Version: ${VERSION}\n`);
      return EXIT.ok;
    }
    const { runMember } = await import('../../etcd/run-member.ts');
    await runMember(values, terminal).catch(async (error) => {
      if (values.isFromFile && (error instanceof EtcdConfigError || error instanceof EtcdMemberError))
        error.message += (await import('../../../store/etcd/config-file.ts')).describeFieldsOf(error.message);
      throw error;
    });
    return EXIT.ok;
  },
};
