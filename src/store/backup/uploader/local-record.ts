/** What a data directory remembers of its continuous backup. */
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { count, finite, list, nullable, record, text } from '../../../kernel/data/schema.ts';
import type { DirectoryGuard } from '../../../runtimes/host/directory/guard.ts';
import { HintFile, readHintFile } from '../../../runtimes/host/directory/hint-file.ts';
import type { MemberNode } from '../../server/node.ts';
import type { DestinationSettings } from '../destinations/settings.ts';
import type { BacklogState } from './backlog.ts';
import { DifferingChains } from './differing-chains.ts';

export interface LocalRecord extends BacklogState {
  /** A result of `destinationIdOf`, or null if the last owner of a shared directory had no backup. */
  readonly destinationId: number | null;
}

export const NO_BACKUP: LocalRecord = { destinationId: null, revision: null, behindSinceMs: null };

const localRecordV1 = record<LocalRecord>({
  destinationId: ['destination', nullable(count)],
  revision: ['revision', nullable(count)],
  behindSinceMs: ['behindSinceMs', nullable(finite)],
});

/** Release 0.9 kept the record in `backup.json`. Never open that file, because it may be the user's. */
export function localRecordIn(guard: DirectoryGuard): HintFile<LocalRecord> {
  return new HintFile(guard, 'coterie-backup-state.json', localRecordV1);
}

const DIFFERING_FILE = 'coterie-backup-differing.json';
const differingV1 = record<{ readonly chainIds: readonly string[] }>({ chainIds: ['chains', list(text)] });

/**
 * Keeps the ids across restarts, or a store that was rolled back would be accepted after a compaction and a restart.
 * They are random, so they mean nothing at another destination, nor to the chain that a takeover starts.
 */
export function differingChainsOf(node: MemberNode): DifferingChains {
  if (!node.guard) return new DifferingChains();
  const saved = readHintFile(join(node.guard.shared.path, DIFFERING_FILE), differingV1);
  return new DifferingChains(saved?.chainIds, async (chainIds) =>
    node.replaceFile?.(DIFFERING_FILE, `${JSON.stringify(differingV1.save({ chainIds }))}\n`),
  );
}

export function destinationIdOf(settings: DestinationSettings): number {
  return crc32(settings.kind === 'bucket' ? `${settings.url}/${settings.prefix}` : settings.path);
}
