/** The catalogue's protocols by theme, in reading order: each builds on earlier ones. */
export const COURSE: readonly { readonly theme: string; readonly protocols: readonly string[] }[] = [
  {
    theme: 'Reliable communication',
    protocols: [
      'two-generals',
      'rpc-semantics',
      'alternating-bit',
      'transport',
      'http',
      'file-transfer',
      'congestion-control',
    ],
  },
  {
    theme: 'Time, clocks and global state',
    protocols: [
      'lamport-clock',
      'vector-clock',
      'berkeley',
      'hybrid-clock',
      'commit-wait',
      'chandy-lamport',
      'termination-detection',
    ],
  },
  {
    theme: 'Concurrency and mutual exclusion',
    protocols: [
      'mailbox',
      'compare-and-set',
      'dining-philosophers',
      'central-lock',
      'token-ring',
      'bakery',
      'lamport-mutex',
      'ricart-agrawala',
      'maekawa',
      'lease',
      'fencing-tokens',
    ],
  },
  {
    theme: 'Failure detection and leader election',
    protocols: ['heartbeat', 'phi-accrual', 'swim', 'ring-election', 'bully', 'oldest-member'],
  },
  {
    theme: 'Multicast and messaging',
    protocols: [
      'gossip',
      'reliable-multicast',
      'fifo-multicast',
      'causal-multicast',
      'sequencer-multicast',
      'timestamp-multicast',
      'message-broker',
    ],
  },
  {
    theme: 'Replication and consistency',
    protocols: [
      'cache',
      'cap',
      'sessions',
      'version-vectors',
      'quorum-register',
      'chain-replication',
      'primary-backup',
      'lockstep',
    ],
  },
  {
    theme: 'Consensus and atomic commit',
    protocols: ['two-phase-commit', 'paxos', 'raft', 'byzantine-generals', 'pbft', 'blockchain'],
  },
  {
    theme: 'Partitioning and parallel processing',
    protocols: ['chord', 'chunk-store', 'sharded-store', 'map-reduce', 'dataflow'],
  },
];
