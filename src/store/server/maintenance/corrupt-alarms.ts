import { equal } from '../../../kernel/data/equal.ts';
import { until } from '../../api/calls/retry.ts';
import { applyCorruptAlarmCommand, type CorruptAlarmCommand } from '../../sharding/core/corrupt-alarms.ts';
import type { AdminHost } from './admin-host.ts';
import { submitCoreCommand } from './core-command.ts';

/** The wait after each submission of the command. */
const POLLING = { intervalMs: 50, attemptsMax: 10 };
const SUBMISSIONS_MAX = 6;

/**
 * Changes the CORRUPT alarms, and returns whether this member has applied the change within three seconds. Submits
 * nothing if the command would change nothing.
 *
 * The command is idempotent and uses no session, because a diverged replica may have other sessions and would refuse it.
 */
export async function changeCorruptAlarms(
  { node, core, sleep }: Pick<AdminHost, 'node' | 'core' | 'sleep'>,
  change: CorruptAlarmCommand,
): Promise<boolean> {
  const isApplied = (): boolean => {
    const { corruptAlarms } = core.machine;
    return equal(new Set(applyCorruptAlarmCommand(corruptAlarms, change)), new Set(corruptAlarms));
  };
  for (let submissions = 0; submissions < SUBMISSIONS_MAX && !isApplied(); submissions += 1) {
    submitCoreCommand({ node, core }, change);
    await until({ sleep }, isApplied, POLLING);
  }
  return isApplied();
}
