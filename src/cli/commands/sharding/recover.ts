import { printable } from '../../../kernel/printable.ts';
import { AdminError } from '../../../store/admin/errors.ts';
import {
  describeLosses,
  planRecovery,
  type RecoveryPlan,
  requireDisaster,
  withoutQuorum,
} from '../../../store/admin/recovery/plan.ts';
import { recover as recoverStore } from '../../../store/admin/recovery/recover.ts';
import { SurvivorConnections } from '../../../store/admin/recovery/survivors.ts';
import { Shards } from '../../../store/admin/shards.ts';
import { LONG_REVISION } from '../../../store/admin/start-revision.ts';
import { isTemporary } from '../../../store/admin/steps.ts';
import type { Overview } from '../../../store/sharding/placement/messages.ts';
import { type Command, EXIT } from '../../command.ts';
import { warnOfStartRevision } from '../../flags/start-revision.ts';
import { ENDPOINT_FLAGS, parseConnectOptions, parseEndpoints } from '../../flags/store-access.ts';
import { columns, counted } from '../../output/columns.ts';
import { printResult } from '../../output/json.ts';
import { ProgressLine } from '../../output/progress-line.ts';

export const recover: Command = {
  name: 'recover',
  summary: 'Recover a sharded store in which groups have lost their majority for good',
  arguments: [],
  flags: { confirm: { help: 'Carry out the plan, and accept the loss of data that it describes' }, ...ENDPOINT_FLAGS },
  notes: `
Start every surviving node first: a member that does not respond counts as lost, and can never rejoin. Each group
without a quorum, including the core, continues from its most up-to-date surviving replica. Acknowledged writes
may be lost, and cross-shard transactions may become partial.

Without --confirm, the command prints its plan, changes nothing, and exits with 1. It refuses to run while every
group has a quorum. An interrupted recovery can be run again. For a store that is not sharded, see
'member force-new-cluster'.

Example:

  $0 recover --endpoints 10.0.0.1:2379
`,
  async run(given, terminal) {
    const options = parseConnectOptions(given, terminal.env);
    await using survivors = new SurvivorConnections(options);
    const plan = planRecovery(await survivors.discover(parseEndpoints(given, terminal.env)));
    await survivors.requireStopped(plan);
    requireDisaster(plan);
    if (!given.has('confirm')) {
      const next = 'Nothing was changed. If these nodes are lost for good, run this command again with --confirm.\n';
      await printResult(given, terminal, { recovered: false, ...toJson(plan) }, `${describePlan(plan)}\n${next}`);
      return EXIT.failed;
    }
    if (!given.has('json')) await terminal.write(`${describePlan(plan)}\n`);

    let revision: number;
    let overview: Overview;
    {
      using progress = new ProgressLine(terminal, given.has('json'));
      const show = (line: string | null): void => void (line !== null && progress.update(() => line));
      revision = await recoverStore(survivors, plan, Date.now(), show).catch((cause) => {
        if (!isTemporary(cause)) throw cause;
        throw new AdminError(`the recovery did not finish: ${cause.message}. Run this command again`, { cause });
      });
      const endpoints = plan.survivors.map((node) => survivors.addressOf(node));
      await using shards = new Shards(endpoints, options, { onProgress: show, onObstacle: () => {} });
      overview = await shards.waitFor(describeRepair);
    }
    warnOfStartRevision(given, terminal, revision, { isLongExpected: plan.highestRevision >= LONG_REVISION });
    const problems = overview.obstacles;
    const lines = [
      `recovered: the store serves again, above revision ${revision}`,
      ...problems.map((problem) => `problem: ${problem}`),
    ];
    const json = { recovered: true, revision, ...toJson(plan), problems };
    return printResult(given, terminal, json, `${lines.map(printable).join('\n')}\n`);
  },
};

function describePlan(plan: RecoveryPlan): string {
  const rows = withoutQuorum(plan).map(({ group, contents, source: { node, voterSets } }) => {
    const [voters = []] = voterSets;
    return [group, contents, voters.join(' '), voters.includes(node) ? node : `${node} (a learner)`];
  });
  const lost = plan.lost.map(({ node }) => node).join(', ') || 'none';
  return [
    ...(plan.isResumed ? ['An earlier recovery did not finish.\n'] : []),
    `Surviving nodes: ${printable(plan.survivors.join(', '))}\n`,
    `Lost nodes, which can never rejoin: ${printable(lost)}\n`,
    ...(rows.length === 0 ? [] : ['\n', columns([['GROUP', 'HOLDS', 'VOTERS', 'CONTINUES FROM'], ...rows])]),
    '\nWhat may be lost:\n',
    ...describeLosses(plan).map((loss) => `- ${loss}\n`),
  ].join('');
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
    })),
    mayBeLost: describeLosses(plan),
  };
}

/** Returns null once every group has a leader, and as many replicas as the nodes can host. */
function describeRepair({ groups, nodes, settings }: Overview): string | null {
  const hosts = nodes.filter(({ health, isClosed, isDraining }) => health === 'live' && !isClosed && !isDraining);
  const wanted = settings.movesMax === 0 ? 0 : Math.min(settings.replicas, hosts.length);
  const waiting = groups.filter(
    ({ leader, replicas, move }) =>
      leader === null || replicas.length < wanted || (move !== null && move.why !== 'balance'),
  );
  if (waiting.length > 0) return `repairing the replicas of ${counted(waiting.length, 'group')}`;
  const voters = nodes.filter(({ core }) => core !== 'learner').length;
  return voters < Math.min(wanted, 3) ? 'repairing the voters of the core' : null;
}
