/** Finds the groups that have fewer replicas than the settings ask for, as they do after a disaster recovery. */
import { posixSuggestion } from '../../../kernel/text/posix-shell.ts';
import { CORE_VOTERS_MIN } from '../../api/shard.ts';
import { type ClusterView, Layout, targetReplicas } from './layout.ts';
import type { GroupView } from './messages.ts';

export const AUTOMATIC_MOVES_OFF = "automatic moves are turned off: turn them on with 'shards set --moves 8'";

/**
 * Returns the groups with too few replicas. Replicas that are quarantined or on removed nodes do not count, and those
 * that a move is adding do.
 */
export function findUnderReplicated(view: ClusterView): GroupView[] {
  const layout = new Layout(view);
  return view.groups.filter((group) => keptReplicas(group, layout).length < view.settings.replicas);
}

function keptReplicas(view: GroupView, layout: Layout): readonly string[] {
  return targetReplicas(view).filter((node) => layout.nodes.has(node) && !layout.isQuarantined(node, view.group));
}

/** Describes the missing replicas and core voters that placement would add if automatic moves were turned on. */
export function describeSkippedRepairs(view: ClusterView, layout: Layout): string[] {
  const { nodes, settings } = view;
  if (settings.movesMax > 0) return [];
  const voters = nodes.filter(({ core }) => core !== 'learner').map(({ node }) => node);
  const core =
    layout.fillUp(voters, CORE_VOTERS_MIN).length > voters.length
      ? [`the core has only ${voters.length} of ${CORE_VOTERS_MIN} voters, and ${AUTOMATIC_MOVES_OFF}`]
      : [];
  const groups = findUnderReplicated(view).flatMap((group) => {
    const kept = keptReplicas(group, layout);
    const to = layout.fillUp(kept, settings.replicas, group.bytes);
    if (to.length === kept.length) return [];
    const move = posixSuggestion(`shards move ${group.group}`, [to.toSorted().join(',')]);
    return `group ${group.group} has only ${kept.length} of ${settings.replicas} replicas, and ${AUTOMATIC_MOVES_OFF}, or run ${move}`;
  });
  return [...core, ...groups];
}
