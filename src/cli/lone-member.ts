import { ownerAfterMigration } from '../store/migrations/index.ts';
import type { Member } from '../store/server/index.ts';
import { CommandFailure } from './command.ts';

const ASK_IT = 'give the address at which it serves clients in place of the directory';

/** Runs the store of one member that a directory holds, for the length of a command. */
export async function withLoneMember<T>(
  directory: string,
  { mayBeNew }: { readonly mayBeNew: boolean },
  use: (member: Member) => Promise<T>,
): Promise<T> {
  const owner = await ownerAfterMigration(directory);
  if (owner === null && !mayBeNew) {
    throw new CommandFailure(`there is no store in "${directory}": name a data directory, or a server as HOST:PORT`);
  }
  // Loaded only here, so that the other commands need no storage engine.
  const { startMember } = await import('../store/server/index.ts');
  const member = await startMember({ name: owner?.node ?? 'a', directory, cluster: null, isOffline: true }).catch(
    (error) => {
      if (error?.code === 'directoryHeld') error.message += `. If that is a server, ${ASK_IT}`;
      throw error;
    },
  );
  try {
    if (member.status().members.length === 1) return await use(member);
    throw new CommandFailure(`"${directory}" holds only one member of a cluster: start the cluster, and ${ASK_IT}`);
  } finally {
    await member.close();
  }
}
