import { testMistakes, testReference, testSampledReference, testSkeletons } from './grading.ts';

testSkeletons('rpc', 'one-client');
testReference('rpc', 'typescript');
testSampledReference('rpc', 'python');
testSampledReference('rpc', 'go');
testSampledReference('rpc', 'java');

const RETRY = 'onTimer: (node, state) => transmit(node, state),';
const IGNORE_OLD = 'if (cached !== undefined && seq < cached.seq) return;';
const RESEND = 'if (cached?.seq === seq) return sendPacket(node, src, cached);';

testMistakes('rpc', 'typescript', [
  { what: 'never retries', edits: [[RETRY, 'onTimer() {},']], fails: { 'lost-messages': 'progress' } },
  {
    what: 'retries under a new sequence number',
    edits: [[RETRY, 'onTimer(node, state) { state.seq += 1; transmit(node, state); },']],
    fails: { 'lost-messages': 'linearizability', 'search-one-client': 'linearizability' },
  },
  {
    what: 'retries every millisecond',
    edits: [['RETRY_MS = 100', 'RETRY_MS = 1']],
    fails: { 'message-cost': 'cost' },
  },
  {
    what: 'backs off without a limit',
    edits: [
      ["node.setTimer('retry', RETRY_MS);", "node.setTimer('retry', (state.backoff *= 2));"],
      ['state.seq += 1;', 'state.seq += 1; state.backoff = RETRY_MS;'],
    ],
    fails: { 'long-outage': 'progress' },
  },
  {
    what: 'executes a retry again',
    edits: [[RESEND, '']],
    fails: { 'lost-messages': 'linearizability', 'search-two-clients': 'linearizability' },
  },
  {
    what: 'does not answer a retry',
    edits: [[RESEND, 'if (cached?.seq === seq) return;']],
    fails: { 'lost-messages': 'progress' },
  },
  {
    what: 'answers a retry with the current value',
    edits: [
      [
        RESEND,
        'if (cached?.seq === seq) return sendPacket(node, src, { seq, result: { ...cached.result, value: state.values[request.key] ?? null } });',
      ],
    ],
    fails: { 'long-outage': 'linearizability' },
  },
  {
    what: 'recognizes only the latest request as a duplicate',
    edits: [[IGNORE_OLD, '']],
    fails: { duplicates: 'linearizability', 'search-one-client': 'linearizability' },
  },
  {
    what: 'remembers only a window of recent requests',
    edits: [[IGNORE_OLD, 'if (cached !== undefined && seq < cached.seq && seq > cached.seq - 100) return;']],
    fails: { 'search-old-messages': 'linearizability' },
  },
  {
    what: 'has one cached reply for all clients',
    edits: [['const slot = src;', "const slot = 'all';"]],
    fails: { 'many-clients': 'interface' },
  },
  {
    what: 'never discards a cached reply',
    edits: [['const slot = src;', 'const slot = src + seq;']],
    fails: { 'bounded-state': 'cost' },
  },
  {
    what: 'accepts the reply to an earlier request',
    edits: [[' || body.payload.seq !== state.seq', '']],
    fails: { 'search-one-client': 'linearizability' },
  },
  {
    what: 'passes on a duplicated reply',
    edits: [[' || state.pending === null ||', ' ||']],
    fails: { 'search-one-client': 'interface' },
  },
  {
    what: 'does not check requests for corruption',
    edits: [['if (!isIntact(packet)) return;', '']],
    fails: { 'search-corruption': 'linearizability' },
  },
  {
    what: 'leaves the sequence number out of the checksum',
    edits: [
      ['sum: checksum(payload)', 'sum: checksum({ ...payload, seq: 0 })'],
      ['sum === checksum(payload)', 'sum === checksum({ ...payload, seq: 0 })'],
    ],
    fails: { 'search-corruption': 'linearizability' },
  },
]);
