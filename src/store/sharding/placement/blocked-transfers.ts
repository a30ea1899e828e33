/**
 * Finds the splits and merges that wait for a group that is down, and keeps them from harming the healthy groups in
 * them. A transfer that is blocked from the start only waits (`split/transfer.ts`). One that becomes blocked later has
 * paused its sources' compaction, or even stopped their keys, so the placer cancels it. If an operator requested it,
 * it starts again in the same step, and then waits without harm.
 */
import type { GroupId } from '../../api/shard.ts';
import type { StoreMap } from '../map.ts';
import type { CancelTransfer } from '../messages.ts';
import { hasEnoughVoters } from './admin-requests.ts';
import { type ClusterView, Layout } from './layout.ts';
import type { TransferStatus } from './messages.ts';
import { type BlockedTransfer, type Transfer, transfersIn } from './transfers.ts';

/**
 * Number of report intervals for which a split or merge must be stuck before it counts as blocked. An election takes
 * less.
 */
const BLOCKED_REPORTS = 1;
/**
 * Number of report intervals after which a blocked split or merge is canceled even if its keys are still available. Its
 * copy is then discarded.
 */
const CANCEL_REPORTS = 10;

type Statuses = ReadonlyMap<GroupId, TransferStatus>;

/**
 * The placer's record of blocked splits and merges. It is not logged, so its timers restart when the core gets a new
 * leader.
 */
export class BlockedTransfers {
  /** The transfers that were blocked at the last update, however briefly. */
  suspects: readonly BlockedTransfer[] = [];
  blocked: readonly BlockedTransfer[] = [];
  /** Groups with a transaction in doubt, which would block a new split or merge. */
  inDoubt: readonly GroupId[] = [];

  update(map: StoreMap, view: ClusterView, statuses: Statuses, nowMs: number): void {
    const down = findDownGroups(view);
    const findBlocker = (group: GroupId, of: 'preparedWith' | 'committedWith'): GroupId | undefined => {
      // Only a transaction's first participant knows all the others, so the search takes two steps.
      const direct = statuses.get(group)?.[of] ?? [];
      const indirect = direct.flatMap((other) => {
        const { preparedWith = [], committedWith = [] } = statuses.get(other) ?? {};
        return [...preparedWith, ...committedWith];
      });
      return [...direct, ...indirect].find((other) => down.has(other));
    };
    const before = this.suspects;
    this.suspects = transfersIn(map).flatMap((transfer) => {
      const votes = transfer.hasHandedOff ? 'committedWith' : 'preparedWith';
      const causes = [
        ...transfer.needs.filter((group) => down.has(group)).map((blocker) => ({ blocker, through: null })),
        ...transfer.sources.map((through) => ({ blocker: findBlocker(through, votes), through })),
      ];
      const { blocker, through = null } = causes.find((cause) => cause.blocker !== undefined) ?? {};
      const { sinceMs = nowMs } = before.find(({ targets }) => targets[0] === transfer.targets[0]) ?? {};
      return blocker === undefined ? [] : { ...transfer, blocker, through, sinceMs };
    });
    this.blocked = this.suspects.filter(({ sinceMs }) => nowMs - sinceMs >= BLOCKED_REPORTS * view.settings.reportMs);
    this.inDoubt = map.shards.flatMap(({ group }) => (findBlocker(group, 'preparedWith') === undefined ? [] : group));
  }

  count(type: Transfer['type']): number {
    return this.blocked.filter((transfer) => transfer.type === type).length;
  }

  planCancellations(view: ClusterView, statuses: Statuses, nowMs: number): CancelTransfer[] {
    const { reportMs, movesMax } = view.settings;
    const down = findDownGroups(view);
    return this.blocked.flatMap(({ type, sources, targets: [group], blocker, sinceMs, isAutomatic, isCancelable }) => {
      if (!isCancelable || group === undefined) return [];
      // A source that is down gains nothing from a cancellation, and its last report would never change.
      const phases = sources.filter((source) => !down.has(source)).map((source) => statuses.get(source)?.phase);
      if (!phases.includes('ceded') && nowMs - sinceMs < CANCEL_REPORTS * reportMs) return [];
      if (isAutomatic) return { type: 'cancelTransfer', group };
      const bytes = view.groups.reduce((sum, one) => sum + (sources.includes(one.group) ? one.bytes : 0), 0);
      const placed = new Layout(view).placeNewGroup(type === 'split' ? bytes / 2 : bytes);
      const mayRelocate = blocker === group && movesMax > 0 && hasEnoughVoters(placed, view);
      if (!mayRelocate && phases.every((phase) => phase === undefined)) return [];
      const replicas = view.groups.find((one) => one.group === group)?.replicas ?? placed;
      const members = replicas.filter((node) => view.nodes.some((one) => one.node === node));
      return { type: 'cancelTransfer', group, restartOn: mayRelocate || members.length === 0 ? placed : members };
    });
  }
}

function findDownGroups(view: ClusterView): Set<GroupId> {
  const layout = new Layout(view);
  const down = view.groups.filter((group) => group.leader === null || !layout.hasQuorum(group));
  return new Set(down.map(({ group }) => group));
}
