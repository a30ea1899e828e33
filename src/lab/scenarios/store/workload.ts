import { address, type NodeId, type Random } from '../../../kernel/index.ts';
import type { MembershipChange, PaxosMessage } from '../../../protocols/index.ts';
import { REPLICA } from '../../../store/machine/node.ts';
import { CLIENTS, type Input } from '../protocol.ts';
import type { Ask, Asked } from './clients.ts';
import { ACTIONS, type Action, type MembershipField, type WorkloadField } from './scenario.ts';

/** Draws what each client asks of the store; no value is written twice. */
export function drawAsks(
  { clients, keys, accounts, thinkMs, mix }: WorkloadField,
  nodes: readonly NodeId[],
  untilMs: number,
  random: Random,
): Input[] {
  const counts = { clients: random.pick(clients), keys: random.pick(keys), thinkMs: random.pick(thinkMs) };
  return Array.from({ length: counts.clients }, (_, client) => {
    const own = random.fork(`client ${client}`);
    return own.times(counts.thinkMs, untilMs).map((atMs, number): Input => {
      const node = own.pick(nodes);
      const bounds = { keys: counts.keys, accounts, value: `${client}.${number + 1}` };
      const what = drawWhat(own, drawAction(own, mix), bounds);
      const message: Ask = { type: 'ask', client: `client${client}`, node, what };
      return { to: address(CLIENTS), message, atMs };
    });
  }).flat();
}

/** In a simulated network a name is all that it takes to reach a node. */
const NOWHERE = { peer: null, client: '' };

/** Spares ask to join, again and again. A node of a store that has grown leaves only by being drained. */
export function drawJoins(
  { spares, meanGapMs }: MembershipField,
  nodes: readonly NodeId[],
  untilMs: number,
  random: Random,
): Input[] {
  return random
    .times(meanGapMs, untilMs)
    .map((atMs) =>
      changeAt(atMs, random.pick(nodes), { type: 'join', node: random.pick(spares), to: NOWHERE, replaces: null }),
    );
}

/** Draws changes that mostly make no sense; those that do happen in the middle of everything else. */
export function drawChanges(
  { spares, meanGapMs }: MembershipField,
  nodes: readonly NodeId[],
  untilMs: number,
  random: Random,
): Input[] {
  return random.times(meanGapMs, untilMs).map((atMs) => {
    const node = random.pick([...nodes, ...spares]);
    const type = random.pick(['addLearner', 'join', 'promote', 'remove'] as const);
    const replaces = random.pick([null, ...nodes]);
    const change: MembershipChange = type === 'join' ? { type, node, to: NOWHERE, replaces } : { type, node };
    return changeAt(atMs, random.pick(nodes), change);
  });
}

function changeAt(atMs: number, node: NodeId, change: MembershipChange): Input {
  const message: PaxosMessage = { type: 'changeMembership', client: address('nobody'), id: 0, change };
  return { to: address(node, REPLICA), message, atMs };
}

function drawAction(random: Random, mix: Readonly<Record<Action, number>>): Action {
  const total = ACTIONS.reduce((sum, action) => sum + mix[action], 0);
  let at = random.between(0, total);
  for (const action of ACTIONS) {
    at -= mix[action];
    if (at < 0) return action;
  }
  return 'get';
}

interface Bounds {
  readonly keys: number;
  readonly accounts: number;
  readonly value: string;
}

function drawWhat(random: Random, type: Action, { keys, accounts, value }: Bounds): Asked {
  const key = `key${random.integer(keys)}`;
  switch (type) {
    case 'get':
    case 'delete':
      return { type, key };
    case 'put':
    case 'compareAndSet':
      return { type, key, value };
    case 'transfer': {
      const from = random.integer(accounts);
      const to = (from + 1 + random.integer(accounts - 1)) % accounts;
      return { type, from, to, amount: 1 + random.integer(20) };
    }
    case 'audit':
      return { type };
    default:
      return type satisfies never;
  }
}
