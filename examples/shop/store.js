import { connect, open } from 'coterie';

const {
  COTERIE_ENDPOINTS = '127.0.0.1:2379',
  CLUSTER,
  INSTANCE,
  DATA = `./.coterie-data/shop/${INSTANCE}`,
  BACKUPS = './.coterie-data/shop/backups',
  KEEP_HISTORY,
} = process.env;

/** Connects to servers, unless CLUSTER has the instances' addresses as JSON. Then they hold the store, and back it up. */
export async function openStore() {
  if (CLUSTER === undefined) return connect(COTERIE_ENDPOINTS);
  const store = await open(DATA, { name: INSTANCE, cluster: JSON.parse(CLUSTER), keepHistory: KEEP_HISTORY });
  await store.cron('backup', '0 * * * *', ({ signal }) => store.backup(BACKUPS, { keep: 24, signal }));
  return store;
}
