import { argumentWords, flagWords, shellLine } from '../../../runtimes/host/shell/words.ts';

/** Returns the command that removes a member, for a message to suggest. */
export function removeCommand(name: string, endpoint: string): string {
  return shellLine(['coterie', 'member', 'remove', ...argumentWords([name], flagWords('endpoints', endpoint))]);
}
