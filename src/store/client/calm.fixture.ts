import { simulate } from '../../exports/testing.ts';

const NO_FAULTS = { seed: 1, faults: [], shrink: false };

/** Runs a test in virtual time, against one member and without faults. */
export const calm = (program) => simulate({ ...NO_FAULTS, members: 1 }, program);

/** Like `calm`, with three members. */
export const calmCluster = (program) => simulate({ ...NO_FAULTS, members: 3 }, program);

/** Makes a client use shared leases for its TTLs, as it does with shards, etcd or an older store. */
export function withoutDeadlines(store) {
  store.readClock = async () => null;
  return store;
}
