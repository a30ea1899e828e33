import { address, type NodeId } from '../../../../kernel/address.ts';
import type { Random } from '../../../../kernel/random.ts';
import { CLIENTS, type Input } from '../../../../lab/scenarios/protocol.ts';
import { PULSE } from '../../../../replication/quiescence/node-heartbeat.ts';
import type { StoreRequest } from '../../../api/command_pb.ts';
import { ROUTER, replicaName } from '../../../sharding/map.ts';
import type { AdminRequest } from '../../../sharding/placement/messages.ts';
import { DEFAULT_SETTINGS, type Settings } from '../../../sharding/placement/settings.ts';
import type { ClientRequest } from '../clients.ts';
import type { RequestsField, ShardsField } from '../scenario.ts';
import { ITEMS, KINDS, Requests } from './requests.ts';

const SPLIT_KEYS = [...ITEMS, 'account2', 'key1'];
const ADMIN_TIMEOUT_MS = 10_000;
/** Sharding is enabled at a random time within this initial fraction of the run. */
const UNSHARDED_SHARE = 0.2;
const GROUPS_MOVED_MAX = 6;

function drawSettings({ settings }: ShardsField, random: Random): Settings {
  const drawn = Object.entries(settings).map(([name, choices]) => [name, random.pick(choices)]);
  const all: Settings = { ...DEFAULT_SETTINGS, ...Object.fromEntries(drawn) };
  return all.partitions > 0
    ? all
    : {
        ...all,
        bounds: random
          .shuffle([...SPLIT_KEYS])
          .slice(0, random.integer(3))
          .sort(),
      };
}

const LONG_COMMAND_GAP_MS = 1_000;
/**
 * Delay between the setup requests that create many keys and the multi-step request that touches them (see
 * `LongCommand`). The setup usually completes within this time.
 */
const PREPARATION_MS = 150;

/** Generates the requests of one run. Each seed has its own mix, which omits some kinds of request. */
export function drawRequests(field: RequestsField, nodes: readonly NodeId[], untilMs: number, random: Random): Input[] {
  const mix = [...KINDS.flatMap((kind) => Array.from({ length: random.pick([0, 1, 1, 4]) }, () => kind)), ...ALWAYS];
  const requests = new Requests(random.fork('requests'));
  const clients = random.pick(field.clients);
  const burst = random.pick([1, 1, clients]);
  const toInput = (client: string, request: StoreRequest, atMs: number): Input => {
    const message: ClientRequest = {
      type: 'ask',
      client,
      node: random.pick(nodes),
      what: { type: 'request', request },
    };
    return { to: address(CLIENTS), message, atMs };
  };
  const inputs: Input[] = [];
  // Generate in time order, because requests refer to the leases of earlier requests.
  const longAtMs = random.times(LONG_COMMAND_GAP_MS, untilMs - PREPARATION_MS);
  const burstAtMs = random.times((burst * random.pick(field.thinkMs)) / clients, untilMs);
  for (const atMs of [...longAtMs, ...burstAtMs].sort((a, b) => a - b)) {
    if (longAtMs.includes(atMs)) {
      const { before, command, reads } = requests.drawLongCommand();
      inputs.push(...before.map((request) => toInput('writer', request, atMs)));
      inputs.push(toInput('writer', command, atMs + PREPARATION_MS));
      // One client sends the reads back to back, each to a random node, while the store applies the multi-step
      // `command`.
      inputs.push(...reads.map((request) => toInput('reader', request, atMs + PREPARATION_MS)));
      continue;
    }
    for (let count = 0; count < burst; count += 1) {
      const caller = `caller${random.integer(clients)}`;
      const request = requests.draw(random.pick(mix));
      const readBack = requests.drawReadBack(request);
      inputs.push(toInput(caller, request, atMs));
      if (readBack !== null) inputs.push(toInput(caller, readBack, atMs));
    }
  }
  return inputs;
}

const ALWAYS = ['range', 'range', 'put', 'put', 'txn', 'skew', 'skew'] as const;

/**
 * Generates admin requests: enables sharding, then issues random splits, merges, cancellations, moves and drains without
 * regard to the cluster's state. Only the last node is ever drained.
 */
export function drawAdminRequests(
  field: ShardsField,
  nodes: readonly NodeId[],
  untilMs: number,
  random: Random,
): Input[] {
  const settings = drawSettings(field, random);
  const shardsAtMs = random.between(0, UNSHARDED_SHARE * untilMs);
  const drawAdminRequest = (): AdminRequest => {
    const type = random.pick([
      'split',
      'split',
      'split',
      'merge',
      'merge',
      'merge',
      'move',
      'move',
      'move',
      'grow',
      'drain',
      'undrain',
    ] as const);
    if (type === 'grow') {
      // Raising a threshold leaves ranges that the placer has split small enough to merge.
      const { splitBytes, splitLoad } = drawSettings(field, random);
      return { type, settings: { ...settings, splitBytes, splitLoad } };
    }
    if (type === 'split' || type === 'merge') return { type, at: random.pick(SPLIT_KEYS) };
    if (type !== 'move') return { type, node: nodes.at(-1) ?? '' };
    return {
      type,
      group: 1 + random.integer(GROUPS_MOVED_MAX),
      to: random.shuffle([...nodes]).slice(0, settings.replicas),
    };
  };
  const adminRequests = [
    ...nodes.map((node) => ({ node, wish: { type: 'grow', settings } as const, afterMs: 0 })),
    ...random
      .times(field.wishGapMs, untilMs - shardsAtMs)
      .map((afterMs) => ({ node: random.pick(nodes), wish: drawAdminRequest(), afterMs })),
  ];
  // Most of these cancellations name a group that is not the target of a split or merge, and are rejected.
  const cancels = random.fork('cancels');
  for (const afterMs of cancels.times(field.wishGapMs / 2, untilMs - shardsAtMs))
    adminRequests.push({
      node: cancels.pick(nodes),
      wish: { type: 'cancel', group: 3 + cancels.integer(GROUPS_MOVED_MAX) },
      afterMs,
    });
  return adminRequests.map(({ node, wish, afterMs }, at) => {
    const message = { type: 'route', id: -1 - at, job: { type: 'wish', wish }, timeoutMs: ADMIN_TIMEOUT_MS };
    return { to: address(node, ROUTER), message, atMs: shardsAtMs + afterMs };
  });
}

/**
 * Generates leadership transfers in single groups and false failure suspicions, which whole-node faults do not produce.
 */
export function drawLeadershipTransfers(nodes: readonly NodeId[], untilMs: number, random: Random): Input[] {
  return random.times(random.pick([50, 300, untilMs]), untilMs).flatMap((atMs) => {
    const node = random.pick(nodes);
    const [group, message] = [random.integer(GROUPS_MOVED_MAX), { type: 'disconnected', node }];
    if (random.chance(0.9)) return { to: address(node, replicaName(group)), message: { type: 'abdicate' }, atMs };
    return nodes.filter((other) => other !== node).map((other) => ({ to: address(other, PULSE), message, atMs }));
  });
}
