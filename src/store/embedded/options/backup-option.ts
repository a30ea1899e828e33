/** The `backup` option of `open()`, and the checks that run before a store starts with it. Imported only if it is set. */

import { errorMessage } from '../../../kernel/realms.ts';
import { describe } from '../../../kernel/text/describe-value.ts';
import type { DataPath } from '../../../runtimes/host/directory/data-path.ts';
import { readIdentityFile } from '../../../runtimes/host/directory/directory.ts';
import { argumentWords, flagWords, quotedCommand, shellLine } from '../../../runtimes/host/shell/words.ts';
import { isInUse } from '../../backup/continuous/ownership.ts';
import { readRetention } from '../../backup/continuous/retention.ts';
import { contactMemoryFor } from '../../backup/destinations/bucket-contact.ts';
import { openDestination } from '../../backup/destinations/open.ts';
import { checkPlacement } from '../../backup/destinations/placement.ts';
import {
  type DestinationSettings,
  isAtAws,
  type OptionSource,
  resolveDestination,
} from '../../backup/destinations/settings.ts';
import { checkNewFolder } from '../../backup/folder.ts';
import { type ContinuousBackupOptions, INTERVAL_MS_MAX } from '../../backup/target.ts';
import type { BackupSettings } from '../../backup/uploader/hosted-uploader.ts';
import { destinationIdOf } from '../../backup/uploader/local-record.ts';
import { createProgressMemory } from '../../backup/uploader/shared-progress.ts';
import { DirectoryError, InvalidArgumentError } from '../../client/kv/errors.ts';
import { warnOnce } from '../../client/kv/warnings.ts';
import { needsMigration } from '../../migrations/index.ts';
import type { MemberKind } from '../../server/index.ts';

/** The option, with the environment as it was when `open()` was called. */
export interface GivenBackup extends Pick<OptionSource, 'env' | 'workingDirectory'> {
  readonly options: ContinuousBackupOptions;
}

const NAMES = {
  to: 'backup.to',
  endpoint: 'backup.endpoint',
  region: 'backup.region',
  accessKeyId: 'backup.accessKeyId',
  secretAccessKey: 'backup.secretAccessKey',
  sessionToken: 'backup.sessionToken',
  credentials: 'backup.credentials',
} as const;

/** Validates the option's values, and warns of a destination that would be lost with the store. Makes no request. */
export async function toBackupSettings(given: GivenBackup, directory: DataPath): Promise<BackupSettings> {
  const { options, ...environment } = given;
  if (options.to === undefined)
    throw new InvalidArgumentError('backup.to must be a directory or s3://BUCKET/PREFIX: got undefined');
  const source = { ...environment, names: NAMES, ErrorClass: InvalidArgumentError };
  const settings = {
    progress: createProgressMemory(),
    intervalMs: toIntervalMs(options.intervalMs),
    keepMs: options.keep === undefined ? undefined : readRetention(options.keep, 'backup.keep', InvalidArgumentError),
    destination: withContact(resolveDestination(options, source)),
  };
  const { destination } = settings;
  if (destination.kind === 'directory') await checkNewFolder(destination, NAMES.to, InvalidArgumentError);
  const warning = await checkPlacement(destination, directory, InvalidArgumentError);
  if (warning !== null) warnOnce('backupOnSameDisk', warning, warning);
  return { ...settings, destinationId: destinationIdOf(destination) };
}

function withContact(destination: DestinationSettings): DestinationSettings {
  return destination.kind === 'bucket' ? { ...destination, contact: contactMemoryFor(destination.url) } : destination;
}

function toIntervalMs(given: number | undefined): number | undefined {
  if (given === undefined || (Number.isInteger(given) && given >= 1 && given <= INTERVAL_MS_MAX)) return given;
  const rule = `a whole number from 1 to ${INTERVAL_MS_MAX}`;
  throw new InvalidArgumentError(`backup.intervalMs must be ${rule}: got ${describe(given)}`);
}

interface NewStore {
  readonly directory: DataPath;
  readonly name: string;
  readonly kind: MemberKind['type'];
}

/**
 * Refuses to create a store if its backup destination holds a backup, or cannot be read. Call it before anything is
 * created, so that the next attempt is refused too. It never restores the backup instead, because in a rolling deploy,
 * where the old store still runs, that would fork the store.
 * @throws DirectoryError  `directoryEmpty`
 */
export async function checkNewStore(
  { destination: settings }: BackupSettings,
  store: NewStore,
  signal: AbortSignal = new AbortController().signal,
): Promise<void> {
  const { directory } = store;
  if (await holdsStore(directory)) return;
  const empty = `the data directory "${directory.name}" holds no store`;
  let refusal: string;
  try {
    if (!(await isInUse(await openDestination(settings), signal))) return;
    refusal = `${empty}, but ${settings.name} holds a backup, so no empty store is created. ${remedies(settings, store)}`;
  } catch (error) {
    signal.throwIfAborted();
    refusal = `${empty}, and none is created while its destination may hold a backup: ${errorMessage(error)}`;
  }
  // Another process may have created a shared store meanwhile, and started that backup.
  if (!(await holdsStore(directory))) throw new DirectoryError('directoryEmpty', refusal);
}

/**
 * Whether the directory has a store, which writes its identity file before it starts a backup. An unreadable file
 * counts as a store, so that opening it reports the error.
 */
async function holdsStore(directory: DataPath): Promise<boolean> {
  try {
    return (await readIdentityFile(directory)) !== null || (await needsMigration(directory));
  } catch {
    return true;
  }
}

function remedies(destination: DestinationSettings, { directory, name, kind }: NewStore): string {
  const hasEndpoint = destination.kind === 'bucket' && !isAtAws(destination);
  const endpoint = hasEndpoint ? '. These commands need --s3-endpoint, unless AWS_ENDPOINT_URL is set' : '';
  const isRenewed = destination.kind === 'bucket' && !('accessKeyId' in destination.credentials);
  const common = ['--take-over', ...(isRenewed ? ['--aws-credentials'] : [])];
  const command = (verb: string, flags: readonly string[]): string =>
    quotedCommand(shellLine(['coterie', verb, ...argumentWords([destination.name], [...flags, ...common])]));
  const data = flagWords('data', directory.name);
  const restore = command('restore', name === 'a' ? data : [...data, ...flagWords('name', name)]);
  const takeOver = command('backup', kind === 'instance' ? flagWords('endpoints', 'HOST:PORT') : data);
  return (
    `If its volume is not mounted, mount it. To restore the store, run ${restore}. ` +
    `To start empty, use another destination, or start once without "backup" and run ${takeOver}${endpoint}`
  );
}
