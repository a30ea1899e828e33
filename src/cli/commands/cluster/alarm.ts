import { alarms } from '../../../store/admin/alarms.ts';
import type { Command } from '../../command.ts';
import { ENDPOINT_FLAGS, parseConnectOptions, parseEndpoints } from '../../flags/store-access.ts';
import { diagnose } from '../../output/diagnosis.ts';
import { printResult } from '../../output/json.ts';

export const alarm: readonly Command[] = [
  commandOf('list', 'List active alarms'),
  commandOf('disarm', 'Clear all alarms so that the store accepts writes again'),
];

function commandOf(action: 'list' | 'disarm', summary: string): Command {
  return {
    name: `alarm ${action}`,
    summary,
    arguments: [],
    flags: ENDPOINT_FLAGS,
    notes: `
A member raises the NOSPACE alarm when its data exceeds --quota, and the store then rejects writes. To
recover, delete keys, run 'compact --all', and then run 'alarm disarm'.

The CORRUPT alarm names members whose data differs from that of other members. Run 'status' for the remedy.
The alarm of a member that a majority disagrees with cannot be disarmed, and clears when that member is removed.

Example:

  $0 alarm ${action}
`,
    async run(given, terminal) {
      const [endpoints, access] = [parseEndpoints(given, terminal.env), parseConnectOptions(given, terminal.env)];
      const found = await alarms(endpoints, access, action).catch(async (error) => {
        throw await diagnose(error, endpoints, access);
      });
      const done = action === 'disarm' ? 'disarmed ' : '';
      const lines = found.map(
        ({ alarm, member }) => `${done}${alarm.toUpperCase()} of member ${member.toString(16)}\n`,
      );
      return printResult(given, terminal, { alarms: found }, lines.join('') || 'no active alarms\n');
    },
  };
}
