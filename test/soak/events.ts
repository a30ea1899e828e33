import { globSync } from 'node:fs';
import { join } from 'node:path';
import { isCoterieError, type Store } from '../../src/exports/coterie.ts';
import { checkBackup } from '../../src/store/backup/file/backup-file.ts';
import { retryThroughOutages } from './books.ts';
import { type Deployment, NAMES } from './deployment.ts';

const PAUSE_MS = 3_000;

/** Each event starts at this fraction of the run. Restarts come early, because a later one would hide a leak. */
export const SCHEDULE = [
  [0.05, 'rolling deploy'],
  [0.12, 'leader killed'],
  [0.19, 'stop-first deploy'],
  [0.26, 'start-first deploy'],
  [0.45, 'leader paused'],
  [0.6, 'majority paused'],
  [0.75, 'leader paused'],
  [0.9, 'backup'],
] as const;

export function eventsOf(deployment: Deployment, store: Store) {
  const leader = () => retryThroughOutages('a leader', async () => (await store.status()).leader?.charAt(0));
  return {
    async 'rolling deploy'() {
      for (const name of NAMES) {
        await deployment.stop(name, 'SIGTERM');
        await deployment.start(name);
      }
    },
    async 'leader killed'() {
      const name = await leader();
      await deployment.stop(name, 'SIGKILL');
      await deployment.start(name);
    },
    /** Stops each host before its replacement starts. The last one is killed, as if it had failed. */
    async 'stop-first deploy'() {
      for (const name of NAMES) {
        await deployment.stop(name, name === NAMES.at(-1) ? 'SIGKILL' : 'SIGTERM');
        await deployment.provision(name);
        await deployment.start(name);
      }
    },
    /** Stops each host when its replacement is ready. */
    async 'start-first deploy'() {
      for (const name of NAMES) {
        const old = deployment.hosts[name];
        await deployment.provision(name);
        await deployment.start(name);
        await deployment.stop(name, 'SIGTERM', old);
      }
      await retryThroughOutages('the last handover', async () => {
        const { members } = await store.status();
        return (members.length === NAMES.length && members.every(({ learner }) => !learner)) || undefined;
      });
    },
    'leader paused': async () => deployment.pause([await leader()], PAUSE_MS),
    'majority paused': () => deployment.pause(['a', 'b'], PAUSE_MS),
    /** Triggers the shop's cron, and returns a file with all earlier writes. */
    async backup(): Promise<string> {
      const { revision } = await retryThroughOutages('a write', () => store.put('backup', ''));
      await retryThroughOutages('the cron', () =>
        store.triggerCron('backup').then(
          () => true,
          (error) => (isCoterieError(error, 'cronNoInstance') ? undefined : Promise.reject(error)),
        ),
      );
      return retryThroughOutages('the backup', async () => {
        const newest = globSync('*.backup', { cwd: deployment.backups }).sort().at(-1);
        if (newest === undefined) return undefined;
        const backup = await checkBackup(join(deployment.backups, newest));
        return backup.revision >= revision ? backup.file : undefined;
      });
    },
  };
}
