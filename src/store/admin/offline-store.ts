import { readIdentityFile } from '../../runtimes/host/directory/directory.ts';
import { environmentRemedy } from '../../runtimes/host/environment-errors.ts';
import { ownerAfterMigration } from '../migrations/index.ts';
import type { Member } from '../server/index.ts';
import { AdminError } from './errors.ts';

const USE_ADDRESS = 'use its client address instead of the directory';

/** Opens a member's data without contacting its peers, runs `use`, and closes the member. */
export async function withOfflineMember<T>(
  directory: string,
  use: (member: Member) => Promise<T>,
  countsClosedTime = false,
): Promise<T> {
  const owner = await ownerAfterMigration(directory);
  if (owner === null) {
    await readIdentityFile(directory).catch((error) => {
      const remedy = environmentRemedy(error);
      if (remedy !== null) throw new AdminError(`cannot read the store in "${directory}": ${error.message}. ${remedy}`);
    });
    throw new AdminError(`no store found in "${directory}": expected a data directory, or a server as HOST:PORT`);
  }
  // Imported lazily, so that callers that never open a directory do not load the storage engine.
  const { startMember } = await import('../server/index.ts');
  const kind = { type: 'offline', countsClosedTime } as const;
  const member = await startMember({ name: owner.node, directory, cluster: null, kind }).catch((error) => {
    if (error?.code === 'directoryHeld') error.message += `. If that process is a server, ${USE_ADDRESS}`;
    throw error;
  });
  try {
    return await use(member);
  } finally {
    await member.close();
  }
}

/** Opens a single-member store offline, runs `use`, and closes the store. An embedded store counts its closed time. */
export function withOfflineStore<T>(directory: string, use: (member: Member) => Promise<T>): Promise<T> {
  const useIfAlone = (member: Member): Promise<T> => {
    if (member.status().members.every(({ name }) => name === member.name)) return use(member);
    throw new AdminError(
      `"${directory}" holds only one member of a larger cluster, so it cannot be used offline: start the cluster, and ${USE_ADDRESS}. ` +
        "If this is a copy, the member was removed or its cluster is lost, see 'coterie member salvage --help'",
    );
  };
  return withOfflineMember(directory, useIfAlone, true);
}
