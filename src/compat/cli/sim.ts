import type { Arguments } from '../../cli/arguments.ts';
import { type Command, UsageError } from '../../cli/command.ts';
import { sim as current } from '../../cli/commands/lab/sim.ts';
import { simulateYear } from '../../cli/commands/lab/sim-year.ts';
import { subjectOf } from '../../cli/modules/catalogue.ts';
import { loadTrial } from '../../cli/modules/trials.ts';
import { resized, type YearScenario } from '../../store/verification/year/scenario.ts';
import type { YearSummary } from '../../store/verification/year/summary.ts';

/**
 * `sim` with the version 0.1 flags `--groups` and `--group`, which choose how many replica groups a long-term cluster
 * simulation runs and which it reports.
 */
export const sim: Command = {
  ...current,
  flags: {
    ...current.flags,
    groups: { value: 'N', help: 'Deprecated: use --machines. Simulate N groups on their share of the machines' },
    group: { value: 'N', help: 'Deprecated: use --machines. Like --groups N+1, but report only group N' },
  },
  async run(given, terminal) {
    if (!given.has('group') && !given.has('groups')) return current.run(given, terminal);
    const scenario = await loadTrial(subjectOf(given), [], given.text('module'));
    if (!('system' in scenario)) return current.run(given, terminal);
    if (given.has('machines'))
      throw new UsageError(
        '--machines cannot be combined with --group or --groups, because it also sets the number of replica groups',
      );
    const { count, only } = selection(scenario, given);
    const machines = Math.max(scenario.racks, 2 * scenario.replicas, (scenario.machines * count) / scenario.groups);
    const smaller = { ...resized(scenario, Math.ceil(machines)), groups: count };
    return simulateYear(smaller, given, terminal, {
      flags: only === undefined ? ['--groups', `${count}`] : ['--group', `${only}`],
      groups: (groups) => numbered(groups).filter(({ group }) => only === undefined || group === only),
    });
  },
};

function selection({ groups }: YearScenario, given: Arguments): { count: number; only: number | undefined } {
  const only = given.number('group', { min: 0, max: groups - 1 });
  const count = only === undefined ? (given.number('groups', { min: 1, max: groups }) ?? groups) : only + 1;
  return { count, only };
}

/**
 * Renumbers the replica groups from 0, as `--group` expects. The store's own ids start higher, because it reserves the
 * first ids for internal groups.
 */
function numbered(groups: YearSummary['groups']): YearSummary['groups'] {
  return groups.map((summary, group) => ({ ...summary, group }));
}
