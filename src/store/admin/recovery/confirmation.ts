/**
 * Checks that the operator has confirmed exactly the losses in the plan, so that a node that is only restarting is
 * never declared lost.
 */

import type { NodeId } from '../../../kernel/address.ts';
import type { GroupId } from '../../api/shard.ts';
import type { RecoveryPlan } from './plan.ts';

/** The nodes and groups that the operator has confirmed as lost. */
export interface Confirmation {
  readonly lost: readonly NodeId[];
  /** Groups that may be recreated empty. */
  readonly recreated: readonly GroupId[];
}

/** Returns the confirmation that the plan needs. */
export function confirmationOf({ lost, missing }: RecoveryPlan): Confirmation {
  return { lost: lost.map(({ node }) => node).sort(), recreated: missing.map(({ group }) => group) };
}

/**
 * Describes how the plan differs from what was confirmed. The confirmation of an interrupted recovery remains valid,
 * although that run may have removed the lost nodes and recreated the groups.
 */
export function findDifferences(plan: RecoveryPlan, { lost, recreated }: Confirmation): string[] {
  const needed = confirmationOf(plan);
  const unnamed = needed.lost.filter((node) => !lost.includes(node));
  const notLost = lost.filter((node) => !needed.lost.includes(node) && !plan.removed.includes(node));
  const unconfirmed = plan.missing.filter(({ group }) => !recreated.includes(group));
  const notMissing = plan.isResumed ? [] : recreated.filter((group) => !needed.recreated.includes(group));
  return [
    ...unnamed.map((node) => `${node} does not respond, but is not named in --lost`),
    ...notLost.map(
      (node) => `${node} is named in --lost, but ${plan.survivors.includes(node) ? 'is running' : 'is not a member'}`,
    ),
    ...unconfirmed.map(
      ({ group, contents }) => `group ${group} (${contents}) has no surviving replica, but is not named in --recreate`,
    ),
    ...notMissing.map(
      (group) =>
        `group ${group} is named in --recreate, but ${plan.map.groups.has(group) ? 'has a surviving replica' : 'is not a shard or the lease group'}`,
    ),
  ];
}
