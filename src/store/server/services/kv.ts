import { kvService } from '../../api/kv_pb.ts';
import { nativeService } from '../../api/native_pb.ts';
import type { Member } from '../api.ts';
import { rangeStreamHandler } from './range-stream.ts';
import type { ServiceRegistry } from './registry.ts';
import { storeMethodRegistrar } from './store-methods.ts';

/** Serves etcd's KV service, and Coterie's operations on numbers. */
export function serveKv(registry: ServiceRegistry, member: Member): void {
  const serve = storeMethodRegistrar(registry, member);
  serve(kvService.range);
  serve(kvService.put);
  serve(kvService.deleteRange);
  serve(kvService.txn);
  serve(kvService.compact);
  serve(nativeService.increment);
  serve(nativeService.numericTxn);
  registry.serverStream(kvService.rangeStream, rangeStreamHandler(member));
}
