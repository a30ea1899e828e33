import { testMistakes, testSampledReference, testSkeletons } from './grading.ts';

testSkeletons('primary-backup', 'no-faults');
testSampledReference('primary-backup', 'typescript');
testSampledReference('primary-backup', 'python');

const ENQUEUE = 'if (state.queue.push(call) === 1) replicate(node, state);';
const PROMOTE = 'else if (state.isSynced && isAlive(state, backup)) change(backup);';
const EXECUTED = 'replies[client] = { seq, result };';

testMistakes('primary-backup', 'typescript', [
  {
    what: 'never appoints a backup',
    edits: [['backup: spare(next)', 'backup: null']],
    fails: { 'no-faults': 'progress' },
  },
  {
    what: 'reuses a view number',
    edits: [["{ type: 'view_ok', number,", "{ type: 'view_ok', number: 1,"]],
    fails: { 'backup-fails': 'views' },
  },
  {
    what: 'replaces a backup only after its state transfer',
    edits: [[': !isAlive(state, backup))', ': state.isSynced && !isAlive(state, backup))']],
    fails: { 'backup-fails': 'progress' },
  },
  {
    what: 'replies before the backup has the operation',
    edits: [
      [
        ENQUEUE,
        `${ENQUEUE} node.send(call.client, { type: 'result', seq: call.seq, result: execute(structuredClone(state.store), call) });`,
      ],
    ],
    fails: { failover: 'linearizability' },
  },
  {
    what: 'notices only the crashes that silence a server',
    edits: [[' && known.incarnation === member.incarnation', '']],
    fails: { 'fast-restart': 'progress', 'one-survivor': 'progress' },
  },
  {
    what: 'takes up the role that it had before a restart',
    edits: [[' && member.incarnation === state.incarnation', '']],
    fails: { 'search-restart': 'linearizability' },
  },
  {
    what: 'believes a late heartbeat from before a restart',
    edits: [['if (body.incarnation < (state.servers[src]?.incarnation ?? 0)) return;', '']],
    fails: { 'fast-restart': 'views' },
  },
  {
    what: 'promotes a backup before it has the state',
    edits: [['state.isSynced = false;', '']],
    fails: { 'unfinished-transfer': 'linearizability', 'all-faults': 'linearizability' },
  },
  {
    what: 'promotes a spare',
    edits: [[PROMOTE, `${PROMOTE} else if (!isAlive(state, backup) && spare(null) !== null) change(spare(null));`]],
    fails: { 'data-lost': 'linearizability' },
  },
  {
    what: 'leaves the reply cache out of the state transfer',
    edits: [['state.store = body.store;', 'state.store = { values: body.store.values, replies: {} };']],
    fails: { 'retry-after-failover': 'linearizability' },
  },
  {
    what: 'reads without asking the backup',
    edits: [
      [
        ENQUEUE,
        `if (call.request.type === 'get') return node.send(call.client, { type: 'result', seq: call.seq, result: execute(state.store, call) }); ${ENQUEUE}`,
      ],
    ],
    fails: { 'deposed-primary': 'linearizability', 'search-view-change': 'linearizability' },
  },
  {
    what: 'acknowledges what a deposed primary forwards',
    edits: [
      [
        "if (body.type === 'current') {",
        "if (body.type === 'forward' && body.view < state.view.number) node.send(src, { ...body, type: 'ack' }); if (body.type === 'current') {",
      ],
    ],
    fails: { 'deposed-primary': 'linearizability' },
  },
  {
    what: 'executes operations at the backup in the order of arrival',
    edits: [
      [
        ENQUEUE,
        "state.queue.push(call); if (state.view.backup === null || state.syncedView !== state.view.number) replicate(node, state); else node.send(state.view.backup.name, { type: 'forward', view: state.view.number, index: state.index + state.queue.length, call });",
      ],
      [
        "'forward' && body.index === state.index + 1",
        "'forward' && body.call.seq > (state.store.replies[body.call.client]?.seq ?? 0)",
      ],
      ['view: body.view, index: state.index }', 'view: body.view, index: body.index ?? 0 }'],
    ],
    fails: { 'same-order': 'linearizability' },
  },
  {
    what: 'installs a late copy of the state transfer',
    edits: [["'transfer' && state.syncedView !== body.view", "'transfer'"]],
    fails: { 'late-messages': 'linearizability', 'search-old-messages': 'linearizability' },
  },
  {
    what: 'executes a late copy of a forwarded write',
    edits: [
      [
        "node.send(src, { type: 'ack',",
        "if (body.type === 'forward' && body.call.request.type === 'put') execute(state.store, body.call); node.send(src, { type: 'ack',",
      ],
    ],
    fails: { 'late-messages': 'linearizability' },
  },
  {
    what: 'sends the state transfer only once',
    edits: [
      [
        "node.send(backup.name, { type: 'transfer',",
        "if (state.sent !== view) node.send(backup.name, { type: 'transfer', sent: (state.sent = view),",
      ],
    ],
    fails: { 'network-faults': 'progress' },
  },
  {
    what: 'sends the whole store with each operation',
    edits: [['call: state.queue[0] }', 'call: state.queue[0], store: state.store }']],
    fails: { 'message-cost': 'cost' },
  },
  {
    what: 'sends its data to the view service',
    edits: [
      ['{ incarnation, syncedView }: ServerState', '{ incarnation, syncedView, store }: ServerState'],
      [
        "'heartbeat', incarnation, syncedView }",
        "'heartbeat', incarnation, syncedView, a: store.values.a?.slice(0, 50) }",
      ],
    ],
    fails: { 'message-cost': 'interface' },
  },
  {
    what: 'keeps the store on disk',
    edits: [
      ['state.queue.splice(0, 1);', 'state.queue.splice(0, 1); node.checkpoint([state.incarnation, state.store]);'],
    ],
    fails: { 'no-faults': 'cost' },
  },
  {
    what: 'never discards a cached reply',
    edits: [[EXECUTED, `${EXECUTED} replies[client + seq] = replies[client];`]],
    fails: { 'bounded-state': 'cost' },
  },
]);

// Mistakes that show only when an old message arrives much later, or after a restart at a rare moment.

const IS_OF_VIEW =
  "if ((body.type !== 'transfer' && body.type !== 'forward') || body.view !== state.view.number) return;";

testMistakes('primary-backup', 'typescript', [
  {
    what: 'counts an acknowledgement of a write from an earlier view',
    edits: [
      [
        "if (body.type === 'ack' &&",
        "if (body.type === 'ack' && body.index > 0) body.view = state.view.number; if (body.type === 'ack' &&",
      ],
    ],
    fails: { 'earlier-views': 'linearizability' },
  },
  {
    what: 'executes a write that was forwarded in an earlier view',
    edits: [
      [
        IS_OF_VIEW,
        `if (body.type === 'forward' && body.view < state.syncedView) body.view = state.syncedView; ${IS_OF_VIEW}`,
      ],
    ],
    fails: { 'earlier-views': 'linearizability' },
  },
  {
    what: 'takes the transfer of an earlier view for the one that it waits for',
    edits: [
      [
        IS_OF_VIEW,
        `if (body.type === 'transfer' && body.view < state.view.number) body.view = state.view.number; ${IS_OF_VIEW}`,
      ],
    ],
    fails: { 'earlier-views': 'linearizability' },
  },
  {
    what: 'goes back to an earlier view',
    edits: [
      ['if (body.view.number <= state.view.number) return;', 'if (body.view.number === state.view.number) return;'],
    ],
    fails: { 'earlier-views': 'linearizability', 'search-old-messages': 'linearizability' },
  },
  {
    what: 'records only its first boot',
    edits: [['node.checkpoint([incarnation]);', 'node.persist(incarnation);']],
    fails: { 'earlier-views': 'progress' },
  },
  {
    what: 'executes a late copy of an earlier request',
    edits: [['call.seq <= cached.seq', 'call.seq === cached.seq']],
    fails: { 'changing-views': 'linearizability' },
  },
]);

// Mistakes that need a fault just after one message of a view change has arrived.

testMistakes('primary-backup', 'typescript', [
  {
    what: 'reads without asking the backup until the state transfer is acknowledged',
    edits: [
      [
        ENQUEUE,
        `if (call.request.type === 'get' && state.syncedView !== state.view.number) return node.send(call.client, { type: 'result', seq: call.seq, result: execute(state.store, call) }); ${ENQUEUE}`,
      ],
    ],
    fails: { 'earlier-views': 'linearizability' },
    needs: 'fault point',
  },
  {
    what: 'takes a copy of the acknowledgement of the state transfer for that of the first operation',
    edits: [
      [
        'else if (body.index === state.index + 1) completeFirst',
        'else if (state.queue.length > 0 && Math.max(1, body.index) === state.index + 1) completeFirst',
      ],
    ],
    fails: { 'earlier-views': 'linearizability' },
    needs: 'fault point',
  },
  {
    what: 'forgets the number of the latest view when it becomes a spare',
    edits: [
      [
        "    } else if (hasRole(node, state, 'primary')) onPrimaryMessage",
        "else if (!hasRole(node, state, 'backup')) Object.assign(state, { view: NO_VIEW, store: { values: {}, replies: {} }, syncedView: 0 }); } else if (hasRole(node, state, 'primary')) onPrimaryMessage",
      ],
    ],
    fails: { 'changing-views': 'linearizability' },
    needs: 'fault point',
  },
]);

// Mistakes that need a request which is half done when a fault strikes.

const INSTALL = 'state.store = body.store;';
const EXECUTE_AT_BACKUP = 'execute(state.store, body.call);';

testMistakes('primary-backup', 'typescript', [
  {
    what: 'keeps the cached reply to a write that a state transfer has undone',
    edits: [
      [
        EXECUTE_AT_BACKUP,
        `if (body.call.seq > (state.store.replies[body.call.client]?.seq ?? 0)) ${EXECUTE_AT_BACKUP}`,
      ],
      [
        INSTALL,
        `for (const [client, reply] of Object.entries(state.store.replies))
           if (reply.seq > (body.store.replies[client]?.seq ?? 0)) body.store.replies[client] = reply;
         ${INSTALL}`,
      ],
    ],
    fails: { 'retry-after-failover': 'linearizability' },
    needs: 'interrupted write',
  },
  {
    what: 'skips the state transfer if both servers have executed as many operations',
    edits: [
      [
        INSTALL,
        `const count = ({ replies }) => Object.values(replies).reduce((sum, { seq }) => sum + seq, 0);
         if (count(body.store) !== count(state.store)) ${INSTALL}`,
      ],
    ],
    fails: { 'retry-after-failover': 'linearizability' },
    needs: 'interrupted write',
  },
  {
    what: 'leaves empty values out of the state transfer',
    edits: [
      [
        INSTALL,
        `${INSTALL} for (const key in body.store.values) if (!body.store.values[key]) delete body.store.values[key];`,
      ],
    ],
    fails: { 'retry-after-failover': 'linearizability' },
  },
  {
    what: 'answers waiting reads when the backup acknowledges an earlier operation',
    edits: [
      [
        'state.index + 1) completeFirst(node, state);',
        `state.index + 1) {
           do completeFirst(node, state);
           while (state.queue[0]?.request.type === 'get');
           state.index = body.index;
         }`,
      ],
    ],
    fails: { 'deposed-primary': 'linearizability' },
  },
  {
    what: 'skips a put of the value that it already has',
    edits: [
      [
        ENQUEUE,
        `if (call.request.type === 'put' && state.store.values[call.request.key] === call.request.value)
           return node.send(call.client, { type: 'result', seq: call.seq, result: { type: 'put_ok' } });
         ${ENQUEUE}`,
      ],
    ],
    fails: { 'deposed-primary': 'linearizability' },
  },
]);

// Mistakes that need something of a server's former role to outlast a view change.

const MERGE = 'state.store = { ...body.store, values: { ...state.store.values, ...body.store.values } };';
const EXECUTES_BEFORE_FORWARDING = [
  [
    'function completeFirst(',
    `function executeOnce(store, call) {
       return call.seq > (store.replies[call.client]?.seq ?? 0) ? execute(store, call) : store.replies[call.client].result;
     }
     function completeFirst(`,
  ],
  [
    "node.send(backup.name, { type: 'forward',",
    "executeOnce(state.store, state.queue[0]); state.hasLed = true; node.send(backup.name, { type: 'forward',",
  ],
  ['result: execute(state.store, call) });', 'result: executeOnce(state.store, call) });'],
  [EXECUTE_AT_BACKUP, 'executeOnce(state.store, body.call);'],
  [
    "call.seq <= cached.seq) return node.send(call.client, { type: 'result', ...cached });",
    'call.seq < cached.seq) return;',
  ],
] as const;

/** An acknowledgement names its call, and counts in a later view if the condition holds. The primary keeps its queue. */
function countingOldAcknowledgement(condition: string) {
  return [
    [
      'index: state.index }',
      'index: state.index, call: body.index === state.index && body.call, name: node.id, incarnation: state.incarnation }',
    ],
    [
      'index: 0, queue: [] }',
      'index: 0, queue: body.view.primary?.name === state.view.primary?.name ? state.queue : [] }',
    ],
    [
      "if (body.type === 'ack' &&",
      `const isFirst = body.call && JSON.stringify(body.call) === JSON.stringify(state.queue[0]);
       const { backup, number } = state.view;
       if (body.type === 'ack' && body.view < number && isFirst && ${condition}) completeFirst(node, state);
       if (body.type === 'ack' &&`,
    ],
  ] as const;
}

testMistakes('primary-backup', 'typescript', [
  {
    what: 'merges a state transfer into what it held as the primary',
    edits: [...EXECUTES_BEFORE_FORWARDING, [INSTALL, `if (state.hasLed) ${MERGE} else ${INSTALL}`]],
    fails: { 'retry-after-failover': 'linearizability' },
    needs: 'former role',
  },
  {
    what: 'merges a state transfer into what it held as the backup',
    edits: [[INSTALL, MERGE]],
    fails: { 'retry-after-failover': 'linearizability' },
    needs: 'former role',
  },
  ...Object.entries({
    'after the next state transfer': 'state.syncedView === number',
    'during the next state transfer': 'state.syncedView !== number',
    'if that server is the backup again': 'body.name === backup?.name && body.incarnation === backup.incarnation',
    'if that server has restarted': 'body.name === backup?.name && body.incarnation < backup.incarnation',
  }).map(([when, condition]) => ({
    what: `counts a former backup's acknowledgement ${when}`,
    edits: countingOldAcknowledgement(condition),
    fails: { 'late-messages': 'linearizability' },
    needs: 'former role' as const,
  })),
]);
