import { address } from '../../kernel/address.ts';
import type { AnyProcess, Boot, NodeDefinition } from '../../kernel/process.ts';
import type { ClockResumption } from '../../replication/leader/leader.ts';
import type { Membership } from '../../replication/membership/membership.ts';
import type { Room } from '../../replication/messages.ts';
import { DEFAULT_LIMITS, DEFAULT_TIMING, type Limits, type ReadMode, type Timing } from '../../replication/options.ts';
import { Replica } from '../../replication/replica.ts';
import { SessionClient } from '../../replication/sessions/session-client.ts';
import type { StoreCall } from '../../replication/sessions/session-messages.ts';
import { Asker, type StoreRefusal, StoreRequest } from '../api/command_pb.ts';
import type { DomainSettings } from '../api/domains.ts';
import { TRUSTED } from './auth/principal.ts';
import type { StoreLimits } from './limits.ts';
import { type AuthenticatedQuery, StoreMachine, type StoreMachineOptions } from './machine.ts';
import { GATEWAY, REPLICA } from './process-names.ts';
import { isLeaseQuery, isReadOnly, isStale, isUrgent, type RequestLimits, toCommand, validate } from './validate.ts';

export interface StoreNodeOptions extends StoreMachineOptions, DomainSettings {
  /** Membership of a new store, or null for a node that joins an existing store. */
  readonly initial: Membership | null;
  /** Starts a new single-member cluster from this node's data, after a quorum is permanently lost. Default: false. */
  readonly forceNewCluster?: boolean;
  /** With `forceNewCluster`: the commands with which the new cluster begins. Default: none. @internal */
  readonly firstCommands?: readonly Uint8Array[] | undefined;
  readonly timing?: Partial<Timing>;
  /** How linearizable reads are confirmed. Default: `lease`. */
  readonly reads?: ReadMode | undefined;
  readonly limits?: Partial<Limits & StoreLimits>;
  /**
   * Returns how the replicated clock resumes after a restart. Called when a process's replica is created. Default:
   * none. @internal
   */
  readonly resumptionOf?: (process: string) => ClockResumption | undefined;
  /** Replacements for the default classes, used by a shardable store and by tests that inject bugs. */
  readonly replica?: typeof Replica;
  readonly machine?: typeof StoreMachine<unknown>;
}

/** Defines a node of the store, for any runtime. */
export function storeNode({
  initial,
  forceNewCluster = false,
  firstCommands,
  timing,
  reads,
  domain,
  leaderDomain,
  limits,
  resumptionOf,
  replica: ReplicaClass = Replica,
  machine: Machine = StoreMachine,
  ...options
}: StoreNodeOptions): NodeDefinition {
  const time = { ...DEFAULT_TIMING, ...timing };
  const limit = { ...DEFAULT_LIMITS, ...limits };
  return ({ node, life, storage: storageOf }: Boot): ReadonlyMap<string, AnyProcess> => {
    const storage = storageOf(REPLICA);
    const machine = new Machine(storage, { ...options, limits });
    const common = { node, life, timing: time, limits: limit, domain, leaderDomain, waivesLease: reads === 'quorum' };
    const resumption = resumptionOf?.(REPLICA);
    const start = { initial, forceNewCluster, firstCommands, resumption };
    const replica = new ReplicaClass({ ...common, ...start, reads, storage, machine });
    const gateway = new SessionClient({
      node,
      life,
      replica: address(node, REPLICA),
      retryMs: time.retryMs,
      idleMsMax: limit.sessionTtlMs / 2,
    });
    return new Map<string, AnyProcess>([
      [REPLICA, replica],
      [GATEWAY, gateway],
    ]);
  };
}

/** Returns the message that reports a simulated disk as having free space or as being full. */
export function simulatedDiskSpace(hasSpace: boolean): Room {
  return { type: 'room', isShort: !hasSpace, flushBytesMax: Number.MAX_SAFE_INTEGER };
}

type WithoutCaller<Message> = Message extends unknown ? Omit<Message, 'id' | 'timeoutMs'> : never;
export type GatewayMessage = WithoutCaller<StoreCall>;

/**
 * Validates a request and converts it into a message for the node's gateway (its `SessionClient`): a command, a read or
 * a lease query.
 * @param encoded  the request's original bytes, if available, to avoid encoding it again
 */
export function toGatewayMessage(
  request: StoreRequest,
  { encoded, principal = TRUSTED }: { readonly encoded?: Uint8Array | undefined; readonly principal?: string } = {},
  limits?: RequestLimits,
): GatewayMessage | StoreRefusal {
  if (isLeaseQuery(request)) {
    const [query, asker] = [StoreRequest.encode(request), Asker.encode({ principal })];
    const question = new Uint8Array(query.length + asker.length);
    question.set(query);
    question.set(asker, query.length);
    return { type: 'question', question, isExempt: isUrgent(request) };
  }
  if (!isReadOnly(request)) {
    const body = toCommand(request, encoded, limits);
    return 'type' in body ? body : { type: 'call', principal, body };
  }
  const query: StoreRequest | AuthenticatedQuery =
    principal === TRUSTED ? request : { type: 'askedBy', principal, request };
  const consistency = isStale(request) ? 'stale' : 'linearizable';
  return validate(request, limits) ?? { type: 'query', query, consistency, isExempt: isUrgent(request) };
}
