import assert from 'node:assert/strict';
import { test } from 'node:test';
import { grade, solution, testMistakes, testSampledReference, testSkeletons } from './grading.ts';

testSkeletons('sharding', 'configurations');
testSampledReference('sharding', 'typescript');

// A full grade of the second design would take as long again. These tests are the ones that catch its mistakes below,
// and those that guess at its coordinator and leaders.
test('a solution of sharding with sequential configurations and aborts passes too', async (t) => {
  const only = 'retry-after-move,missed-configurations,no-starvation,late-votes,blocked-transaction,replicated-groups';
  const { tests } = await grade(await solution(t, 'sharding', 'sequential'), '--only', only);
  assert.deepEqual(
    tests.map(({ failure }) => failure),
    only.split(',').map(() => null),
  );
});

const FIND_SHARD = 'const shard = data.shards[shardAddressed(message)];';
const HAND_OFF = 'version: number, shard };';
const ACKNOWLEDGED = 'delete data.outgoing[message.id];';
const INSTALL_ONCE = 'if (version <= data.versions[shard.id]) return;';
const APPLY = 'if (command !== null) this.machine.apply(';

/** Empties a list of every shard whenever a leader is elected, as if the list were only in the leader's memory. */
const forgetting = (list: string): [string, string] => [
  APPLY,
  `if (command === null) for (const shard of Object.values(state.data.shards ?? {})) shard.${list} = []; ${APPLY}`,
];

testMistakes('sharding', 'typescript', [
  {
    what: 'lets a member join again',
    edits: [
      [
        "latest.members.includes(group) === (request.type === 'join')",
        "request.type !== 'join' && !latest.members.includes(group)",
      ],
    ],
    fails: { configurations: 'linearizability' },
  },
  {
    what: 'deals out all shards anew',
    edits: [['const kept = owners.map(', 'return places; const kept = owners.map(']],
    fails: { rebalancing: 'rebalancing' },
  },
  {
    what: 'gives the remainder of the shards to one group',
    edits: [['ranked[index % ranked.length]', 'ranked[index < 10 % ranked.length ? 0 : index % ranked.length]']],
    fails: { rebalancing: 'rebalancing' },
  },
  {
    what: 'executes a retried change again',
    edits: [['const isNewRequest = seq >', 'const isNewRequest = seq >=']],
    fails: { 'controller-faults': 'linearizability' },
  },
  {
    what: 'asks the controller before every request',
    edits: [
      ['number <= state.configuration.number', 'number < state.configuration.number'],
      ['state.pending = body;', "state.pending = body; return node.setTimer('retry', 1);"],
      ['number: null });\n    transmit(node, state);', "number: null }); node.setTimer('retry', RETRY_MS);"],
    ],
    fails: { 'independent-groups': 'progress' },
  },
  {
    what: 'leaves the shards at their first owners',
    edits: [
      ['return handOff(node, data);', 'return;'],
      ['state.configuration = body.configuration;', ''],
    ],
    fails: { 'join-and-leave': 'progress' },
  },
  {
    what: 'moves a shard without its reply cache',
    edits: [[HAND_OFF, 'version: number, shard: { ...shard, replies: {}, committed: {} } };']],
    fails: { 'retry-after-move': 'linearizability' },
  },
  {
    what: 'serves a shard until its receipt is acknowledged',
    edits: [
      [
        FIND_SHARD,
        'const shard = data.shards[shardAddressed(message)] ?? data.outgoing[shardAddressed(message)]?.shard;',
      ],
    ],
    fails: { 'search-migration': 'linearizability' },
  },
  {
    what: 'serves a shard before it has arrived',
    edits: [
      [
        FIND_SHARD,
        `const id = shardAddressed(message); if (data.configuration.owners[id] === node.config.group) data.shards[id] ??= emptyShard(id); ${FIND_SHARD}`,
      ],
    ],
    fails: { 'interrupted-migration': 'linearizability' },
  },
  {
    what: 'sends a shard only once',
    edits: [['of Object.values(data.outgoing))', 'of [])']],
    fails: { 'interrupted-migration': 'progress' },
  },
  {
    what: 'serves nothing while it waits for a shard',
    edits: [
      [
        FIND_SHARD,
        `if (data.configuration.owners.some((owner, id) => owner === node.config.group && !(id in data.shards))) return; ${FIND_SHARD}`,
      ],
    ],
    fails: { 'stuck-migration': 'progress' },
  },
  {
    what: 'accepts no shard before it has handed off its own',
    edits: [
      [
        'return onTransfer(node, data, message);',
        'return Object.keys(data.outgoing).length > 0 || onTransfer(node, data, message);',
      ],
    ],
    fails: { 'missed-configurations': 'progress' },
  },
  {
    what: 'installs a late transfer',
    edits: [[INSTALL_ONCE, 'if (version === data.versions[shard.id]) return;']],
    fails: { 'late-transfers': 'linearizability' },
  },
  {
    what: 'executes a retried request again',
    edits: [
      ['shard.replies[message.client]?.seq === message.seq', 'false'],
      ['if (prepare.seq <= (', 'if (prepare.seq < ('],
    ],
    fails: { 'concurrent-changes': 'linearizability' },
  },
  {
    what: 'returns the results in the order of the shards',
    edits: [
      [
        "{ type: 'transaction_ok', results }",
        "{ type: 'transaction_ok', results: Object.values(resultsByShard).flat() }",
      ],
    ],
    fails: { transactions: 'interface' },
  },
  {
    what: 'takes locks in the order of the operations',
    edits: [['.map(shardOf))].sort();', '.map(shardOf))];']],
    fails: { contention: 'progress' },
  },
  {
    what: 'reads without regard to locks',
    edits: [
      [
        "case 'call':",
        "case 'call': if (message.request.type === 'get') return context.node.send(message.client, { type: 'return', seq: message.seq, result: execute(shard.values, message.request) });",
      ],
    ],
    fails: { 'search-transactions': 'linearizability' },
  },
  {
    what: 'forgets a prepared transaction in a crash',
    edits: [forgetting('queue')],
    fails: { 'interrupted-commit': 'linearizability' },
  },
  {
    what: 'forgets a decision in a crash',
    edits: [forgetting('decisions')],
    fails: { 'interrupted-commit': 'progress' },
  },
  {
    what: 'has one lock for a whole group',
    edits: [
      [
        FIND_SHARD,
        `if (message.type === 'call' && Object.values(data.shards).some(({ queue }) => queue.length > 0)) return; ${FIND_SHARD}`,
      ],
    ],
    fails: { 'blocked-transaction': 'progress' },
  },
  {
    what: 'grants a lock to a prepare that arrives after its commit',
    edits: [['if (prepare.seq <= (', 'if (shardsOf(prepare.request)[0] === shard.id && prepare.seq <= (']],
    fails: { 'late-votes': 'progress' },
  },
  {
    what: 'moves a shard without its lock',
    edits: [[HAND_OFF, 'version: number, shard: { ...shard, queue: [] } };']],
    fails: { 'moving-transaction': 'linearizability' },
  },
  {
    what: 'polls the controller every 10 ms',
    edits: [['TICK_MS = 200', 'TICK_MS = 10']],
    fails: { 'message-cost': 'cost' },
  },
  {
    what: 'keeps the shards that it has handed off',
    edits: [[ACKNOWLEDGED, `{ data.kept = [data.kept ?? null, data.outgoing[message.id]]; ${ACKNOWLEDGED} }`]],
    fails: { 'moved-data': 'cost' },
  },
  {
    what: 'remembers every committed transaction',
    edits: [
      [
        'shard.committed[client] = seq;',
        "shard.committed[client] = shard.committed[client + '/' + seq + '/done'] = seq;",
      ],
    ],
    fails: { 'bounded-state': 'cost' },
  },
  {
    what: 'keeps its data only in memory',
    edits: [['return startRaft(node, machineAt(node), records);', 'return startRaft(node, machineAt(node), []);']],
    fails: { 'all-faults': 'linearizability' },
  },
  {
    what: 'lets each server execute requests on its own',
    edits: [['new Raft(node, node.config.servers,', 'new Raft(node, [node.id],']],
    fails: { 'replicated-all-faults': 'linearizability' },
  },
  {
    what: 'uses only the first server of each group',
    edits: [
      ['new Raft(node, node.config.servers,', 'new Raft(node, [node.id],'],
      ['for (const server of servers) node.send(server, message);', 'node.send(servers[0], message);'],
    ],
    fails: { 'replicated-groups': 'progress' },
  },
]);

testMistakes('sharding', 'sequential', [
  {
    what: 'skips a configuration',
    edits: [
      ['number: data.configuration.number + 1 }', 'number: null }'],
      ['number === data.configuration.number + 1;', 'number > data.configuration.number;'],
    ],
    fails: { 'missed-configurations': 'progress' },
  },
  {
    what: 'overwrites newer cached replies with those of an arriving shard',
    edits: [['if (reply.seq > (data.replies[client]?.seq ?? 0)) data', 'data']],
    fails: { 'retry-after-move': 'linearizability' },
  },
  {
    what: 'lets new transactions delay a change for ever',
    edits: [['id in shards && next === null', 'id in shards']],
    fails: { 'no-starvation': 'progress' },
  },
  {
    what: 'grants a lock to a prepare that arrives after its abort',
    edits: [['data.ended[origin] = Math.max(', "if (type === 'commit') data.ended[origin] = Math.max("]],
    fails: { 'late-votes': 'progress' },
  },
]);

// Mistakes that show only when an old message arrives much later, or after a restart at a rare moment.

/** Runs a statement on the copy of a server's `data` that goes into a checkpoint. */
const inCheckpoint = (statement: string): [string, string] => [
  'this.node.checkpoint([',
  `snapshot = structuredClone(snapshot); const { data } = snapshot; ${statement}; this.node.checkpoint([`,
];

testMistakes('sharding', 'typescript', [
  {
    what: 'takes the receipt of an earlier transfer for that of the latest',
    edits: [['if (data.outgoing[message.id]?.version === message.version) ', '']],
    fails: { 'old-messages': 'progress' },
  },
  {
    what: "counts the vote for a client's earlier transaction",
    edits: [['if (!isSame(holder, message) ||', 'if (holder?.client !== message.client ||']],
    fails: { 'old-messages': 'linearizability', 'search-old-messages': 'linearizability' },
  },
  {
    what: 'takes the acknowledgement of an earlier commit for that of the latest',
    edits: [['!(isSame(sent, message) &&', '!(sent.client === message.client &&']],
    fails: { 'old-messages': 'progress' },
  },
  {
    what: 'leaves its locks out of a checkpoint',
    edits: [inCheckpoint('for (const shard of Object.values(data.shards ?? {})) shard.queue = []')],
    fails: { 'restart-after-checkpoint': 'linearizability' },
  },
  {
    what: 'leaves the shards that it is sending out of a checkpoint',
    edits: [inCheckpoint('data.outgoing = {}')],
    fails: { 'restart-after-checkpoint': 'progress' },
  },
  {
    what: 'leaves the versions of its shards out of a checkpoint',
    edits: [inCheckpoint('data.versions?.fill(0)')],
    fails: { 'restart-after-checkpoint': 'linearizability' },
  },
  {
    what: "leaves the controller's reply cache out of a checkpoint",
    edits: [inCheckpoint('data.replies = {}')],
    fails: { 'restart-after-checkpoint': 'linearizability' },
  },
]);

// Mistakes that need a fault just after one message has arrived.

const RECEIPT = "sendToAll(node, node.config.groups[from], { type: 'received', id: shard.id, version });";

testMistakes('sharding', 'typescript', [
  {
    what: 'takes an old transfer for the one that it waits for',
    edits: [
      [
        INSTALL_ONCE,
        `const isAwaited = data.configuration.owners[shard.id] === node.config.group && !(shard.id in data.shards);
         if (shard.id in data.shards || version < data.versions[shard.id] + (isAwaited ? 0 : 1)) return;`,
      ],
    ],
    fails: { 'moving-transaction': 'linearizability' },
    needs: 'fault point',
  },
  {
    what: 'acknowledges a transfer before its log has committed it',
    edits: [
      [RECEIPT, ''],
      [
        'answer: (_node, data, _src, message) =>',
        `answer: (node, data, _src, message) =>
           message.type === 'transfer' ? (({ from, shard, version }) => { ${RECEIPT} })(message) :`,
      ],
    ],
    fails: { 'replicated-groups': 'progress' },
    needs: 'fault point',
  },
]);

// Stale reads at a server that is cut off from its group.

const PROPOSE = 'if (raft.isLeader && !service.answer';
const IS_IDLE_LEADER = 'raft.isLeader && state.applied === raft.lastIndex';
const LOCAL_QUERY = "request.type === 'query' && { type: 'query_ok', ...data.history.at(-1) }";
const LOCAL_GET = `request.type === 'get' && data.shards[request.key.at(-1)]?.queue.length === 0 &&
  { type: 'get_ok', value: data.shards[request.key.at(-1)].values[request.key] ?? null }`;

/** Lets a server that meets a condition answer a `request` from its own `data`, unless the result is false. */
const answering = (condition: string, result: string): [string, string] => [
  PROPOSE,
  `const [{ request }, { data }] = [body, state];
   const result = body.type === 'call' && ${condition} && ${result};
   if (result) return node.send(src, { type: 'return', seq: body.seq, result });
   ${PROPOSE}`,
];

/** Lets a read that has a result wait for the leader's uncommitted entries, instead of appending one of its own. */
const sharingAcknowledgements = (result: string): [string, string][] => [
  [
    PROPOSE,
    `const [{ request }, { data }] = [body, state];
     const isReading = ({ command }) => ['get', 'query'].includes(command?.request?.type);
     const waiting = raft.isLeader && body.type === 'call' ? raft.entriesAfter(state.applied) : [];
     const result = waiting.length > 0 && waiting.every(isReading) && ${result};
     if (result) return void (state.reads = { ...state.reads, [src]: { type: 'return', seq: body.seq, result } });
     ${PROPOSE}`,
  ],
  [
    'state.applied += 1;',
    `state.applied += 1;
     if (this.isLeader) for (const [client, reply] of Object.entries(state.reads ?? {})) this.node.send(client, reply);
     state.reads = {};`,
  ],
];

testMistakes('sharding', 'typescript', [
  {
    what: "answers a query from the state of the controller's leader",
    edits: [answering(IS_IDLE_LEADER, LOCAL_QUERY)],
    fails: { 'replicated-groups': 'linearizability' },
    needs: 'cut-off replica',
  },
  {
    what: 'refuses a join without a log entry',
    edits: [
      answering(
        IS_IDLE_LEADER,
        `request.type === 'join' && body.seq > (data.replies[src]?.seq ?? 0) &&
         data.history.at(-1).members.includes(request.group) && { type: 'refused' }`,
      ),
    ],
    fails: { 'replicated-groups': 'linearizability' },
    needs: 'cut-off replica',
  },
  {
    what: "answers a get from the state of a group's leader",
    edits: [answering(IS_IDLE_LEADER, LOCAL_GET)],
    fails: { 'replicated-groups': 'linearizability' },
    needs: 'cut-off replica',
  },
  {
    what: 'answers a query when an earlier one is acknowledged',
    edits: sharingAcknowledgements(LOCAL_QUERY),
    fails: { 'replicated-groups': 'linearizability' },
    needs: 'cut-off replica',
  },
  {
    what: 'answers a get when an earlier one is acknowledged',
    edits: sharingAcknowledgements(LOCAL_GET),
    fails: { 'replicated-groups': 'linearizability' },
    needs: 'cut-off replica',
  },
  {
    what: 'answers a get at a new leader that has not committed an entry yet',
    edits: [answering('raft.isLeader && raft.termAt(state.applied) !== state.term', LOCAL_GET)],
    fails: { 'replicated-groups': 'linearizability' },
    needs: 'cut-off replica',
  },
]);

// Locks that are never released, because a decision is lost and not sent again.

const DECIDE = 'for (const to of participants) {';
const KEEP_DECISION = 'shard.decisions.push(decision);';

testMistakes('sharding', 'typescript', [
  {
    what: "keeps only the decision of each client's latest transaction",
    edits: [
      [
        DECIDE,
        `if (participants.length > 0) shard.decisions = shard.decisions.filter((sent) => sent.client !== client); ${DECIDE}`,
      ],
    ],
    fails: { 'blocked-transaction': 'progress' },
    needs: 'interrupted commit',
  },
  {
    what: 'sends a decision at most twenty times',
    edits: [
      [
        'of shard.decisions) context',
        'of shard.decisions) if ((decision.tries = (decision.tries ?? 1) + 1) <= 20) context',
      ],
    ],
    fails: { 'blocked-transaction': 'progress' },
    needs: 'interrupted commit',
  },
  {
    what: 'sends the decision only once to a shard that a writing transaction only reads',
    edits: [
      [
        KEEP_DECISION,
        `const written = operationsOf(request).filter(({ type }) => type !== 'get').map(shardOf);
         if (written.length === 0 || written.includes(to)) ${KEEP_DECISION}`,
      ],
    ],
    fails: { 'blocked-transaction': 'progress' },
    needs: 'interrupted commit',
  },
  {
    what: 'acknowledges a decision for a shard that has moved away with its lock',
    edits: [
      [
        FIND_SHARD,
        `${FIND_SHARD}
         if (shard === undefined && message.type === 'commit')
           router(node, data)({ ...message, type: 'committed', to: message.from, from: message.to });`,
      ],
    ],
    fails: { 'blocked-transaction': 'progress' },
    needs: 'interrupted commit',
  },
]);

const ABORT_ONCE: [string, string] = [
  "if (results === null) return decide(node, data, attempt, 'abort');",
  `if (results === null) {
     decide(node, data, attempt, 'abort');
     return delete data.attempts[attempt.id.number];
   }`,
];

testMistakes('sharding', 'sequential', [
  {
    what: 'sends an abort only once after a refusal',
    edits: [ABORT_ONCE],
    fails: { 'blocked-transaction': 'progress' },
    needs: 'interrupted commit',
  },
  {
    what: 'prepares the groups in descending order, and sends an abort only once after a refusal',
    edits: [ABORT_ONCE, ['configuration.owners[id]))].sort()', 'configuration.owners[id]))].sort().reverse()']],
    fails: { 'blocked-transaction': 'progress' },
    needs: 'interrupted commit',
  },
]);

// Mistakes in what a group keeps of a shard that has moved away, or takes from its former owner.

const KEEP_SHARD = 'data.shards[shard.id] = shard;';
const DROP_SHARD = 'delete data.shards[id];';

testMistakes('sharding', 'typescript', [
  {
    what: 'returns a shard without the cached replies that came with it',
    edits: [
      [KEEP_SHARD, `${KEEP_SHARD} shard.origin = { from, committed: { ...shard.committed } };`],
      [
        DROP_SHARD,
        `for (const [client, seq] of Object.entries(shard.origin?.from === owners[id] ? shard.origin.committed : {})) {
           if (shard.replies[client]?.seq !== seq) continue;
           delete shard.replies[client];
           delete shard.committed[client];
         }
         ${DROP_SHARD}`,
      ],
    ],
    fails: { 'retry-after-move': 'linearizability' },
    needs: 'former role',
  },
  {
    what: 'merges a returning shard into what was appended to it while it was away',
    edits: [
      [DROP_SHARD, `${DROP_SHARD} data.left = { ...data.left, [id]: {} };`],
      [
        FIND_SHARD,
        `${FIND_SHARD}
         const left = data.left?.[shardAddressed(message)];
         if (!shard && left && message.type === 'call' && message.request.type === 'append')
           left[message.request.key] = message.request.value;`,
      ],
      [KEEP_SHARD, `${KEEP_SHARD} shard.values = { ...data.left?.[shard.id], ...shard.values };`],
    ],
    fails: { 'retry-after-move': 'linearizability' },
    needs: 'former role',
  },
  {
    what: "numbers a shard's transfers to each group, and counts the receipt of a former owner",
    edits: [
      [
        HAND_OFF,
        `version: number, shard, count: (data.counts?.[owners[id] + id] ?? 0) + 1 };
         data.counts = { ...data.counts, [owners[id] + id]: data.outgoing[id].count };`,
      ],
      ['{ from, version, shard }: Transfer', '{ from, version, shard, count }: Transfer'],
      ['id: shard.id, version });', 'id: shard.id, version, count });'],
      ['?.version === message.version', '?.count === message.count'],
    ],
    fails: { 'late-transfers': 'progress' },
    needs: 'former role',
  },
]);

testMistakes('sharding', 'sequential', [
  {
    what: "counts a former owner's vote for the next attempt of a transaction",
    edits: [
      ['number: data.attemptCount, client };', 'number: data.attemptCount, client, seq };'],
      [
        'const attempt = data.attempts[message.id.number];',
        `let attempt = data.attempts[message.id.number];
         if (message.type === 'vote' && message.results !== null && attempt === undefined) {
           const { client, seq } = message.id;
           const isRetry = ({ id, decision }) => decision === null && id.client === client && id.seq === seq;
           attempt = Object.values(data.attempts).find(isRetry);
           if (attempt?.waitingFor[0] === message.from) return;
           message = { ...message, from: attempt?.waitingFor[0] };
         }`,
      ],
    ],
    fails: { 'late-votes': 'linearizability' },
    needs: 'former role',
  },
]);
