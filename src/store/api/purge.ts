import type { StoreRefusal } from './command_pb.ts';
import type { PurgeStatus } from './purge_pb.ts';

/** The last revision whose deletes and overwrites a purge erases. `'all'` stands for the latest. */
export type PurgeTarget = number | 'all';

/** The outcome of a purge, which has succeeded if there are no `failures`. */
export type PurgeOutcome = ({ readonly type: 'purge' } & Omit<PurgeStatus, 'state'>) | StoreRefusal;
