import type { NodeId } from '../../../../kernel/address.ts';
import { print } from '../../../../kernel/data/print.ts';
import type { Random } from '../../../../kernel/random.ts';
import type { CallOutcome } from '../../../../replication/session-client.ts';
import { Permission } from '../../../api/auth_pb.ts';
import { fromByteString } from '../../../api/byte-string.ts';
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

const SETUP: readonly AuthRequest[] = [
  ...['root', USER].flatMap((user) => [
    AuthRequest.of({ action: 'addUser', user, hash: 'hash' }),
    AuthRequest.of({ action: 'addRole', role: user }),
    AuthRequest.of({ action: 'grantRole', user, role: user }),
  ]),
  AuthRequest.of({ action: 'enable' }),
];

/** `wasRetried` means that an earlier attempt may still take effect. */
type OnResponse = (response: StoreResult, wasRetried: boolean) => void;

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
  readonly #calls: OutsideCalls;
  readonly #random: Random;
  #isStopped = false;

  constructor(nodes: readonly NodeId[], calls: OutsideCalls, random: Random) {
    this.nodes = nodes;
    this.#calls = calls;
    this.#random = random;
    calls.simulation.after(RETRY_DELAY_MS, () => this.#setUp(SETUP));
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
      if (codeOf(response) !== code)
        this.violation ??= `after its permission for "${key}" was ${code === null ? 'granted' : 'revoked'}, a user's ${request.type} returned ${print(response)}`;
      then();
    });
  }

  /** Retries at random nodes until the request gets a response. */
  #request(request: StoreRequest, principal: string, then: OnResponse, wasRetried = false): void {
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
