import type { NodeId } from '../../src/exports/kernel.ts';
import { WatchCreate } from '../../src/store/api/watch_pb.ts';
import { SimulatedCluster } from '../../src/store/sharding/cluster.fixture.ts';
import { WatchClient, WatchServers } from '../../src/store/verification/scenarios/shards/watch-client.ts';

/** A simulated cluster whose nodes serve watches, as real members do. */
export class WatchedCluster extends SimulatedCluster {
  /** Highest revision for which a compaction has been requested. */
  compacted = -1;
  readonly servers = new WatchServers(this);

  watch(request: Partial<WatchCreate>, node: NodeId = 'a'): WatchClient {
    const client = new WatchClient(this.servers, WatchCreate.of(request));
    client.moveTo(node);
    return client;
  }
}
