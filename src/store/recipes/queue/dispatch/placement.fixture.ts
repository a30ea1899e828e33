/** Makes the workers of a client share a dispatcher in their own process, as they do with etcd. */
export function withOwnDispatcher(store) {
  store.openQueue = () => null;
  return store;
}
