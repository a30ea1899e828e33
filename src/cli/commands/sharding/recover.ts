import { printable } from '../../../kernel/text/printable.ts';
import { flagWords, shellLine } from '../../../runtimes/host/shell/words.ts';
import { AdminError } from '../../../store/admin/errors.ts';
import { type Confirmation, confirmationOf, findDifferences } from '../../../store/admin/recovery/confirmation.ts';
import {
  describeLosses,
  mayLoseLeases,
  planRecovery,
  type RecoveryPlan,
  requireDisaster,
  withoutQuorum,
} from '../../../store/admin/recovery/plan.ts';
import { recover as recoverStore } from '../../../store/admin/recovery/recover.ts';
import { SurvivorConnections } from '../../../store/admin/recovery/survivors.ts';
import { Shards } from '../../../store/admin/shards.ts';
import { LONG_REVISION } from '../../../store/admin/start-revision.ts';
import { describeKeys } from '../../../store/api/calls/blocker.ts';
import { isUnavailableOrUnknown } from '../../../store/client/kv/errors.ts';
import { Layout } from '../../../store/sharding/placement/layout.ts';
import type { Overview } from '../../../store/sharding/placement/messages.ts';
import type { Arguments } from '../../arguments.ts';
import { type Command, EXIT, UsageError } from '../../command.ts';
import { warnOfStartRevision } from '../../flags/start-revision.ts';
import { ENDPOINT_FLAGS, parseConnectOptions, parseEndpoints } from '../../flags/store-access.ts';
import { columns, pluralize } from '../../output/columns.ts';
import { printResult } from '../../output/json.ts';
import { ProgressLine } from '../../output/progress-line.ts';
import { shardToJson } from '../../output/shards-report.ts';
import { SuggestedCommands } from '../../output/suggestions.ts';
import { SECOND_MS, wholeUnits } from '../../values/duration.ts';

/** Allowed range of `--lease-ttl`: ten seconds to ten years. */
const LEASE_TTL = wholeUnits(SECOND_MS, 10, 3_650 * 86_400);
const LEASE_TTL_RISKS =
  'With a short one, such as 10s, keys that nobody keeps alive are deleted early, even if they had a month left.\n' +
  'With a long one, such as 30d, the locks, leaderships and jobs of dead clients last as long, unless you revoke their leases.';
const LEASE_TTL_MISSING =
  'leases may be lost with the majority of the lease group, so --lease-ttl must give their new TTL';
const RESTORE_AGAIN = 'a restore has not finished, so reads and writes fail: run it again with the same backup';

const BACKUP_FIRST =
  'A continuous backup may hold what is lost here. If the store has one, first restore it into a directory.';

const MAY_BE_CUT_OFF =
  'The survivors see no quorum, but nodes that are only cut off may have one, and a recovery would then split the store.\n' +
  'Check each lost node on its own machine.';

export const recover: Command = {
  name: 'recover',
  summary: 'Recover a sharded store in which groups have lost their majority for good',
  arguments: [],
  flags: {
    lost: { value: 'NODES', help: 'The nodes that are lost for good, separated by commas' },
    recreate: { value: 'GROUPS', help: 'The groups without a surviving replica, which are recreated empty' },
    'lease-ttl': { value: 'TIME', help: 'New TTL of lost leases; required if the lease group has lost its majority' },
    confirm: { help: 'Carry out the plan, and accept the loss of data that it describes' },
    ...ENDPOINT_FLAGS,
  },
  notes: `
Start every surviving node first. Each group without a quorum, including the core, continues from its most
up-to-date surviving replica. A group without one is recreated empty. Acknowledged writes may be lost, and
cross-shard transactions may become partial. The lost nodes can never rejoin.

Without --confirm, the command prints its plan and the command line that carries it out, changes nothing, and
exits with 1. It refuses to run unless --lost and --recreate name exactly the nodes and groups that it finds
missing, and while every group has a quorum. An interrupted recovery can be run again. For a store that is not
sharded, see 'member force-new-cluster'.

A lost lease also loses its TTL, and gets --lease-ttl instead. A short one deletes keys early, even if they had a
month left. A long one keeps the locks, leaderships and jobs of dead clients for as long.

A continuous backup may hold the writes that a recovery loses. Restore it into a directory before you confirm,
because its latest moment is afterwards that of the recovered store.

Example:

  $0 recover --endpoints 10.0.0.1:2379
  $0 recover --lost d,e --confirm --endpoints 10.0.0.1:2379
`,
  async run(given, terminal) {
    const options = parseConnectOptions(given, terminal.env);
    const confirmation = parseConfirmation(given);
    const leaseTtlMs = given.duration('lease-ttl', LEASE_TTL);
    await using survivors = new SurvivorConnections(options);
    const plan = planRecovery(
      await survivors.discover(parseEndpoints(given, terminal.env)),
      leaseTtlMs === undefined ? null : leaseTtlMs / SECOND_MS,
    );
    await survivors.requireStopped(plan);
    requireDisaster(plan);
    const command = confirmingCommand(plan, given);
    if (!given.has('confirm')) {
      const next = `${BACKUP_FIRST}\n${MAY_BE_CUT_OFF}\nNothing was changed. If these nodes are lost for good, run:\n  ${command}\n`;
      const json = { recovered: false, ...toJson(plan), command };
      await printResult(given, terminal, json, `${describePlan(plan)}\n${next}`);
      return EXIT.failed;
    }
    if (!given.has('json')) await terminal.write(`${describePlan(plan)}\n`);
    const differences = [...findDifferences(plan, confirmation), ...(lacksLeaseTtl(plan) ? [LEASE_TTL_MISSING] : [])];
    // Advise starting nodes only if the plan treats as lost a node that the operator did not list.
    const losesMore = plan.lost.some(({ node }) => !confirmation.lost.includes(node));
    if (differences.length > 0)
      throw new AdminError(
        `nothing was changed, because ${differences.join('; ')}. ` +
          (losesMore ? 'Start every node that is not lost. ' : '') +
          `To accept the losses of this plan instead, run: ${command}`,
      );

    let revision: number;
    let overview: Overview;
    {
      using progress = new ProgressLine(terminal, given.has('json'));
      const show = (line: string | null): void => void (line !== null && progress.update(() => line));
      revision = await recoverStore(survivors, plan, Date.now(), show).catch((cause) => {
        if (!isUnavailableOrUnknown(cause)) throw cause;
        throw new AdminError(`the recovery did not finish: ${cause.message}. Run this command again`, { cause });
      });
      const endpoints = plan.survivors.map((node) => survivors.addressOf(node));
      await using shards = new Shards(endpoints, options, { onProgress: show, onObstacle: () => {} });
      overview = await shards.waitFor(describeRepair);
    }
    warnOfStartRevision(given, terminal, revision, { isLongExpected: plan.highestRevision >= LONG_REVISION });
    const problems = [...(plan.isRestoring ? [RESTORE_AGAIN] : []), ...overview.obstacles];
    const lines = [
      `recovered: the store ${plan.isRestoring ? 'continues' : 'is available again,'} above revision ${revision}`,
      ...plan.missing.map(({ group, contents, keys }) =>
        keys === null ? `recreated: group ${group} (${contents})` : `lost: ${describeKeys(keys)} (group ${group})`,
      ),
      ...problems.map((problem) => `problem: ${problem}`),
    ];
    const json = { recovered: true, revision, ...toJson(plan), problems };
    return printResult(given, terminal, json, `${lines.map(printable).join('\n')}\n`);
  },
};

function parseConfirmation(given: Arguments): Confirmation {
  const items = (flag: string): string[] => (given.text(flag) ?? '').split(/[\s,]+/).filter((item) => item !== '');
  const invalid = items('recreate').find((item) => !/^\d{1,15}$/.test(item));
  if (invalid !== undefined)
    throw new UsageError(`--recreate must list group numbers, such as 3,5 (got "${printable(invalid)}")`);
  return { lost: items('lost'), recreated: items('recreate').map(Number) };
}

function lacksLeaseTtl(plan: RecoveryPlan): boolean {
  return plan.leaseTtlSeconds === null && mayLoseLeases(plan);
}

function confirmingCommand(plan: RecoveryPlan, given: Arguments): string {
  const { lost, recreated } = confirmationOf(plan);
  const words = [
    ...(lost.length === 0 ? [] : flagWords('lost', lost.join())),
    ...(recreated.length === 0 ? [] : flagWords('recreate', recreated.join())),
    ...(lacksLeaseTtl(plan) ? ['--lease-ttl', 'TIME'] : given.words(['lease-ttl'])),
  ];
  return new SuggestedCommands(given).client(shellLine(['recover', ...words, '--confirm']));
}

function describePlan(plan: RecoveryPlan): string {
  const rows = withoutQuorum(plan).map(({ group, contents, source: { node, voterSets, isQuarantined } }) => {
    const [voters = []] = voterSets;
    const note = isQuarantined ? ' (quarantined)' : voters.includes(node) ? '' : ' (a learner)';
    return [group, contents, voters.toSorted().join(' '), node + note];
  });
  for (const { group, contents, nodes } of plan.missing)
    rows.push([
      group,
      contents,
      nodes.toSorted().join(' '),
      `nothing: no ${plan.stopped.length > 0 ? 'usable ' : ''}replica survives`,
    ]);
  const lost = confirmationOf(plan).lost.join(', ') || 'none';
  const leaseTtl = describeLeaseTtl(plan);
  return [
    ...(plan.isResumed ? ['An earlier recovery did not finish.\n'] : []),
    `Surviving nodes: ${printable(plan.survivors.join(', '))}\n`,
    `Lost nodes, which can never rejoin: ${printable(lost)}\n`,
    ...(rows.length === 0 ? [] : ['\n', columns([['GROUP', 'HOLDS', 'VOTERS', 'CONTINUES FROM'], ...rows])]),
    '\nWhat may be lost:\n',
    ...describeLosses(plan).map((loss) => `- ${loss}\n`),
    ...(leaseTtl === null ? [] : [`\n${leaseTtl}\n`]),
  ].join('');
}

/** Describes the TTL that lost leases get. Returns null if the plan cannot lose a lease. */
function describeLeaseTtl(plan: RecoveryPlan): string | null {
  if (!mayLoseLeases(plan)) return null;
  const choice =
    plan.leaseTtlSeconds === null
      ? 'Lost leases need a new TTL, which you must choose with --lease-ttl.'
      : `Lost leases get a TTL of ${plan.leaseTtlSeconds} s.`;
  return `${choice}\n${LEASE_TTL_RISKS}`;
}

function toJson(plan: RecoveryPlan): Record<string, unknown> {
  return {
    survivors: plan.survivors,
    lost: plan.lost.map(({ node }) => node),
    groups: withoutQuorum(plan).map(({ group, contents, source }) => ({
      group,
      contents,
      source: source.node,
      revision: source.revision,
      ...(source.isQuarantined && { isQuarantined: true }),
    })),
    recreated: plan.missing.map(({ group, contents }) => ({ group, contents })),
    lostRanges: plan.missing.flatMap(({ keys }) => (keys === null ? [] : shardToJson(keys))),
    leaseTtlSeconds: plan.leaseTtlSeconds,
    leaseWarning: describeLeaseTtl(plan),
    mayBeLost: describeLosses(plan),
  };
}

/**
 * Describes the progress of re-replication. Returns null once every group has a leader, and as many replicas as the
 * nodes can host.
 */
function describeRepair(overview: Overview): string | null {
  const { groups, nodes, settings } = overview;
  const layout = new Layout(overview);
  const hosts = nodes.filter(({ health, isClosed, isDraining }) => health === 'live' && !isClosed && !isDraining);
  const wanted = settings.movesMax === 0 ? 0 : Math.min(settings.replicas, hosts.length);
  const waiting = groups.filter(
    ({ leader, replicas, move, bytes }) =>
      leader === null ||
      layout.fillUp(replicas, wanted, bytes).length > replicas.length ||
      (move !== null && move.why !== 'balance'),
  );
  if (waiting.length > 0) return `repairing the replicas of ${pluralize(waiting.length, 'group')}`;
  const voters = nodes.filter(({ core }) => core !== 'learner').length;
  return voters < Math.min(wanted, 3) ? 'repairing the voters of the core' : null;
}
