import type { ContinuousBackupStatus } from '../api/member-status.ts';
import { type ClusterView } from './cluster-view.ts';
import { type Finding } from './finding.ts';
export declare function checkCorruption(view: ClusterView): Generator<Finding>;
export declare function checkDamage(view: ClusterView): Generator<Finding>;
export declare function checkUnfinishedOperations(view: ClusterView): Generator<Finding>;
type BackupState = 'starting' | 'running' | 'lagging' | 'failing';
export declare function backupState({ error, lagMs, revision }: ContinuousBackupStatus): BackupState;
/** A lag below a second must not read as none. */
export declare function formatBackupLag(lagMs: number): string;
/** Only notes, because the store serves as before, and a rolling restart that waits for `status` may be the remedy. */
export declare function checkContinuousBackup({ statuses }: ClusterView): Generator<Finding>;
