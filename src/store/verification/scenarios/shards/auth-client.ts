import type { NodeId } from '../../../../kernel/address.ts';
import { print } from '../../../../kernel/data/print.ts';
import type { Random } from '../../../../kernel/random.ts';
import type { CallOutcome } from '../../../../replication/sessions/session-messages.ts';
import { Permission } from '../../../api/auth_pb.ts';
import { fromByteString, toByteString } from '../../../api/byte-string.ts';
import { AuthRequest, type StoreRequest } from '../../../api/command_pb.ts';
import { TRUSTED, toPrincipal } from '../../../machine/auth/principal.ts';
import { toGatewayMessage } from '../../../machine/node.ts';
import type { StoreResult } from '../../../machine/outcome.ts';
import { GATEWAY } from '../../../machine/process-names.ts';
import { range, remove } from '../../../machine/requests.ts';
import { ROUTER } from '../../../sharding/map.ts';
import { codeOf } from './history.ts';
import type { OutsideCalls } from './outside-calls.ts';
import { ITEMS } from './requests.ts';

const USER = 'guest';
const TIMEOUT_MS = 2_000;
const RETRY_DELAY_MS = 50;
const ROUND_GAP_MS = 500;

const SETUP: readonly AuthRequest[] = [...['root', USER].flatMap(addUser), AuthRequest.of({ action: 'enable' })];

/**
 * A user who may write the workload's keys but not all keys, so that authorizing a keep-alive requires checking the
 * lease's keys.
 */
export const LEASE_HOLDER: string = toPrincipal('holder');

const HOLDER_SETUP: readonly AuthRequest[] = [
  ...addUser('holder'),
  AuthRequest.of({
    action: 'grantPermission',
    role: 'holder',
    permission: Permission.of({ key: fromByteString('a'), end: fromByteString('z~'), type: 'readWrite' }),
  }),
];

function addUser(user: string): AuthRequest[] {
  return [
    AuthRequest.of({ action: 'addUser', user, hash: 'hash' }),
    AuthRequest.of({ action: 'addRole', role: user }),
    AuthRequest.of({ action: 'grantRole', user, role: user }),
  ];
}

/** `response` is null if the request was skipped. `wasRetried` means that an earlier attempt may still take effect. */
type OnResponse = (response: StoreResult | null, wasRetried: boolean) => void;

/**
 * Enables authentication, and checks that changes of permissions take effect at all nodes at once. In each round it grants
 * a user a new key, which the user must then be able to access, and revokes it, after which the user must be denied. Each
 * request goes to a random node. The key never exists, so these requests write nothing.
 */
export class AuthClient {
  violation: string | null = null;
  /** Number of completed rounds. */
  rounds = 0;
  /** The nodes to which requests go. */
  nodes: readonly NodeId[];
  /** Whether a dead shard may block a key. A round skips its requests for such a key. */
  isBlocked: (key: string) => boolean = () => false;
  readonly #calls: OutsideCalls;
  readonly #random: Random;
  #isStopped = false;

  constructor(nodes: readonly NodeId[], calls: OutsideCalls, random: Random, hasLeaseHolder: boolean) {
    this.nodes = nodes;
    this.#calls = calls;
    this.#random = random;
    calls.simulation.after(RETRY_DELAY_MS, () => this.#setUp(hasLeaseHolder ? [...HOLDER_SETUP, ...SETUP] : SETUP));
  }

  /** Starts no further round, so that the store can become idle. */
  stop(): void {
    this.#isStopped = true;
  }

  #setUp([first, ...rest]: readonly AuthRequest[]): void {
    if (first === undefined) this.#runRound();
    else this.#request(first, TRUSTED, () => this.#setUp(rest));
  }

  #runRound(): void {
    if (this.#isStopped) return;
    const key = `${this.#random.pick(ITEMS)} guarded ${this.rounds}`;
    const permission = Permission.of({ key: fromByteString(key), type: 'readWrite' });
    const change = (action: 'grantPermission' | 'revokePermission', then: OnResponse): void =>
      this.#request(AuthRequest.of({ action, role: USER, permission }), TRUSTED, then);
    const endRound = (): void => {
      this.rounds += 1;
      this.#calls.simulation.after(ROUND_GAP_MS, () => this.#runRound());
    };
    change('grantPermission', (_, mayBeGrantedAgain) =>
      this.#expect(key, null, () =>
        change('revokePermission', () =>
          mayBeGrantedAgain ? endRound() : this.#expect(key, 'permissionDenied', endRound),
        ),
      ),
    );
  }

  #expect(key: string, code: 'permissionDenied' | null, then: () => void): void {
    const request = this.#random.pick([range(fromByteString(key)), remove(fromByteString(key))]);
    this.#request(request, toPrincipal(USER), (response) => {
      if (response !== null && codeOf(response) !== code)
        this.violation ??= `after its permission for "${key}" was ${code === null ? 'granted' : 'revoked'}, a user's ${request.type} returned ${print(response)}`;
      then();
    });
  }

  /** Retries at random nodes until the request gets a response. */
  #request(request: StoreRequest, principal: string, then: OnResponse, wasRetried = false): void {
    if ('key' in request && this.isBlocked(toByteString(request.key))) return then(null, wasRetried);
    const calls = this.#calls;
    const node = this.#random.pick(this.nodes);
    let isOver = false;
    const retry = (): void => {
      if (isOver) return;
      isOver = true;
      calls.simulation.after(RETRY_DELAY_MS, () => this.#request(request, principal, then, true));
    };
    const onOutcome = (outcome: CallOutcome): void => {
      const response = outcome.type === 'answered' ? (outcome.reply as StoreResult) : null;
      if (isOver || response === null || codeOf(response) === 'noSpace') return retry();
      if (codeOf(response) === 'moved') {
        const job = { type: 'request', request, principal };
        return void calls.call(node, ROUTER, { type: 'route', job, timeoutMs: TIMEOUT_MS }, onOutcome);
      }
      isOver = true;
      then(response, wasRetried);
    };
    calls.call(node, GATEWAY, { ...toGatewayMessage(request, { principal }), timeoutMs: TIMEOUT_MS }, onOutcome);
    calls.simulation.after(2 * TIMEOUT_MS, retry); // a node that crashes reports no outcome
  }
}
