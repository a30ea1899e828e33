import type { Synonyms } from '../output/similar-names.ts';

/**
 * The names under which papers and lectures know the catalogue's protocols. They are only suggested, and never accepted
 * in place of a name. Parts of a name, and other spellings of it, need no entry.
 */
export const PROTOCOL_SYNONYMS: Synonyms = {
  'alternating-bit': ['abp', 'stop-and-wait'],
  berkeley: ['clock-sync', 'clock-synchronization', 'ntp'],
  blockchain: ['bitcoin', 'nakamoto', 'proof-of-work', 'pow'],
  bully: ['leader-election'],
  'byzantine-generals': ['bft', 'oral-messages', 'byzantine-faults'],
  'causal-multicast': ['cbcast', 'causal-broadcast'],
  'chain-replication': ['cr'],
  'chandy-lamport': ['snapshot', 'snapshots'],
  chord: ['dht', 'consistent-hashing'],
  'chunk-store': ['gfs', 'google-file-system', 'hdfs'],
  'commit-wait': ['spanner', 'truetime'],
  'compare-and-set': ['cas', 'compare-and-swap'],
  'congestion-control': ['tcp', 'aimd', 'slow-start'],
  dataflow: ['spark', 'rdd'],
  'distance-vector': ['dv', 'rip', 'bellman-ford', 'routing'],
  'erasure-coding': ['reed-solomon'],
  'file-transfer': ['end-to-end'],
  gossip: ['anti-entropy', 'epidemic'],
  heartbeat: ['failure-detector'],
  'hybrid-clock': ['hlc', 'hybrid-logical-clock'],
  'lamport-clock': ['logical-clock', 'lamport-timestamps'],
  lockstep: ['vmware', 'vmware-ft', 'vm-ft'],
  mailbox: ['bounded-buffer', 'producer-consumer'],
  'map-reduce': ['mr', 'hadoop', 'word-count'],
  'message-broker': ['amqp', 'rabbitmq', 'pub-sub'],
  paxos: ['synod', 'multi-paxos', 'consensus'],
  pbft: ['bft', 'byzantine-faults'],
  'phi-accrual': ['failure-detector'],
  'primary-backup': ['pb', 'view-service'],
  'quorum-register': ['abd'],
  raft: ['consensus'],
  'receive-window': ['tcp', 'flow-control', 'sliding-window'],
  'reliable-multicast': ['reliable-broadcast'],
  'ring-election': ['chang-roberts', 'leader-election'],
  'rpc-semantics': ['at-most-once', 'at-least-once', 'request-reply'],
  'sequencer-multicast': ['total-order', 'atomic-broadcast'],
  sessions: ['session-guarantees', 'bayou', 'read-your-writes'],
  'sharded-store': ['sharding'],
  'termination-detection': ['safra'],
  'timestamp-multicast': ['abcast', 'skeen', 'total-order', 'atomic-broadcast'],
  transport: ['tcp', 'handshake', 'three-way-handshake'],
  'two-generals': ['2-generals', 'coordinated-attack'],
  'two-phase-commit': ['2pc', 'tpc', '2-phase-commit', 'atomic-commit'],
  'unstructured-overlay': ['gnutella', 'flooding'],
  'vector-clock': ['vc'],
  'version-vectors': ['dynamo'],
};

export const SCENARIO_SYNONYMS: Synonyms = {
  'data-centres': ['datacenter', 'datacenters', 'regions'],
  everything: ['all', 'store'],
  shards: ['sharding'],
};

export const LAB_SYNONYMS: Synonyms = {
  rpc: ['1', 'lab1'],
  'primary-backup': ['2', 'lab2', 'pb'],
  consensus: ['3', 'lab3', 'paxos', 'raft'],
  sharding: ['4', 'lab4', 'shards', '2pc'],
};
