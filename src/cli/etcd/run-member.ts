/** Runs a member in this process, as etcd's flags describe it. */

import { asError } from '../../kernel/realms.ts';
import type { Log } from '../../runtimes/host/log.ts';
import { CONSOLE_MODES } from '../../store/api/console.ts';
import { memberConsole } from '../../store/console/member.ts';
import { type EtcdConfig, parseConfig } from '../../store/etcd/config.ts';
import { findEtcdData } from '../../store/etcd/etcd-data.ts';
import type { FlagValues } from '../../store/etcd/flag-values.ts';
import { prepareMember, startEtcdMember, withRemedy } from '../../store/etcd/start-member.ts';
import { formatUrl } from '../../store/etcd/urls.ts';
import { publish } from '../../store/server/member/publish.ts';
import { UsageError } from '../command.ts';
import { parseMemory } from '../flags/memory.ts';
import { parseMonitoredNamespaces } from '../flags/namespace.ts';
import { AUDIT_LEVELS } from '../flags/request-log.ts';
import { READ_MODES } from '../flags/timing.ts';
import {
  endIfDiskHangs,
  onStartError,
  runUntilStopped,
  startSignal,
  tuneGarbageCollector,
} from '../processes/member-process.ts';
import { notifySystemd } from '../processes/systemd.ts';
import type { Terminal } from '../terminal.ts';
import { createEtcdLog } from './log.ts';
import { refuseEtcdData } from './migration-steps.ts';

/** Resolves after a requested stop, and throws if the member fails. */
export async function runMember(values: FlagValues, terminal: Terminal): Promise<void> {
  const config = parseConfig(values, choiceOf(terminal, 'COTERIE_READS', READ_MODES));
  const console = memberConsole(choiceOf(terminal, 'COTERIE_CONSOLE', CONSOLE_MODES));
  const audit = choiceOf(terminal, 'COTERIE_AUDIT', AUDIT_LEVELS);
  const monitoredNamespaces = parseMonitoredNamespaces(
    terminal.env['COTERIE_MONITORED_NAMESPACES'],
    'COTERIE_MONITORED_NAMESPACES',
  );
  const hasDefaultMemory = !terminal.env['COTERIE_MEMORY'];
  const memoryBytes = parseMemory(terminal.env['COTERIE_MEMORY'] || undefined, 'COTERIE_MEMORY', terminal);
  const migration = await findEtcdData(values, config);
  if (migration !== null) refuseEtcdData(migration, terminal);
  const prepared = await prepareMember(values, config, () => createEtcdLog(values, config.name, terminal));
  const { onLog } = prepared;

  tuneGarbageCollector();
  const interrupted = terminal.interrupted();
  void endIfDiskHangs(interrupted, config.directory, terminal, onLog);
  const failed = Promise.withResolvers<Error>();
  const server = await startEtcdMember(prepared, {
    memoryBytes,
    hasDefaultMemory,
    console,
    audit,
    monitoredNamespaces,
    signal: startSignal(interrupted),
    onFailed: failed.resolve,
  }).catch(onStartError(onLog, (error) => withRemedy(error, config)));
  if (server === null) return;

  const stopped = Promise.race([interrupted, failed.promise]);
  const stopping = new AbortController();
  void stopped.then(() => stopping.abort());
  const onReady = (): void => announceReady({ ...config, clientListeners: server.clientListeners }, terminal, onLog);
  publish(server.member, server.advertised, stopping.signal, onReady).catch((error) => failed.resolve(asError(error)));
  const failure = await runUntilStopped(server, stopped, terminal, onLog);
  if (failure !== null) throw withRemedy(failure, config);
}

/** Reads a setting for which etcd has no flag. */
function choiceOf<Choice>({ env }: Terminal, variable: string, choices: readonly Choice[]): Choice | undefined {
  const given = env[variable] || undefined;
  const choice = choices.find((each) => each === given);
  if (choice !== given) throw new UsageError(`${variable} must be ${choices.join(' or ')}: got '${given}'`);
  return choice;
}

function announceReady({ name, directory, clientListeners }: EtcdConfig, terminal: Terminal, onLog: Log): void {
  const urls = clientListeners.map(formatUrl);
  onLog(`ready to serve client requests at ${urls.join(', ')}; pid ${process.pid}, data in ${directory}`, {
    level: 'info',
    event: 'ready',
    urls,
  });
  terminal.notifyParent({ event: 'serving', name });
  notifySystemd('READY=1', terminal.env, onLog);
}
