import { countRefusal } from '../../../../runtimes/host/net/refusals.ts';
import { authService } from '../../../api/auth_pb.ts';
import type { ToClient, ToMember } from '../../../api/calls/native-messages.ts';
import type { StoreRefusal, StoreRequest } from '../../../api/command_pb.ts';
import type { Origin } from '../../transport/call.ts';
import type { NativeLink } from '../../transport/native/link.ts';
import { type Authenticator, countAuthRefusal } from '../auth/authenticator.ts';
import type { CallCounts } from '../call-counts.ts';

/** An unauthenticated client is disconnected if it has not logged in after this long. */
const LOGIN_TIMEOUT_MS = 10_000;

/**
 * Tracks which user a native connection belongs to, and closes the connection once that user is no longer valid.
 *
 * This class never answers a command with "permission denied". The command may be a retry of one that has already
 * executed, and the client would wrongly conclude that it had no effect. Only the state machine can recognize a retry,
 * so it checks permissions, after deduplication.
 */
export class NativeLogin {
  principal: string;
  readonly #authenticator: Authenticator;
  readonly #origin: Origin;
  readonly #connection: NativeLink;
  readonly #calls: CallCounts;
  readonly #connectedAtMs: number;
  #isAdmitted: boolean;
  #hasTried = false;
  /** The latest message describing the cluster's leader and members. It is sent as soon as the client has logged in. */
  #view: ToClient = ['who'];

  constructor(authenticator: Authenticator, origin: Origin, connection: NativeLink, calls: CallCounts) {
    this.principal = origin.principal;
    this.#authenticator = authenticator;
    this.#origin = origin;
    this.#connection = connection;
    this.#calls = calls;
    this.#connectedAtMs = calls.environment.realNow();
    this.#isAdmitted = this.#isUser;
  }

  get #isUser(): boolean {
    return this.#authenticator.isUser(this.principal, this.#origin);
  }

  /** Checks the user's permissions by this member's copy of the users. Returns null if they allow the request. */
  authorize(request: StoreRequest): StoreRefusal | null {
    return this.#authenticator.authorize(this.principal, this.#origin, request);
  }

  async logIn(token: string): Promise<void> {
    if (this.#hasTried) return this.#refuse();
    this.#hasTried = true;
    this.#isAdmitted = false;
    const found = await this.#authenticator.identify(token, this.#origin);
    if (found === null) return this.#connection.close(); // the client keeps its token, and connects again
    this.#connection.send(['verdict', typeof found === 'string' ? null : countAuthRefusal('native', found).code]);
    if (typeof found !== 'string') {
      // Do not log an invalid token as a failed login: a healthy client's token may simply have expired, and the client
      // then gets a new one.
      if (found.code !== 'invalidToken')
        this.#calls.forPath(authService.authenticate.path).reject(this.#origin.address, found);
      return this.#connection.close();
    }
    this.principal = found;
    this.#isAdmitted = true;
    this.sendView(this.#view);
  }

  /**
   * Returns whether a client's message may be forwarded to the replica, and closes the connection if not. Only `open`
   * (a new session) is authorized here; the state machine authorizes reads and writes. But it admits everyone once
   * authentication is disabled, so a client without a certificate is checked on every message.
   */
  admits(type: ToMember[0]): boolean {
    const mustBeUser = type === 'open' || this.#origin.lacksCertificate;
    const isAllowed = this.#isAdmitted && (!mustBeUser || this.#isUser);
    if (!isAllowed) this.#refuse();
    return isAllowed;
  }

  /**
   * Sends `view`, which describes the cluster's leader and members, to an authenticated client. Any other client gets a
   * login prompt (`who`) instead. Closes the connection if the user is no longer valid or the login timed out.
   */
  sendView(view: ToClient): void {
    this.#view = view;
    const mayStay = this.#isAdmitted
      ? this.#isUser
      : this.#calls.environment.realNow() - this.#connectedAtMs < LOGIN_TIMEOUT_MS;
    if (mayStay) this.#connection.send(this.#isAdmitted ? view : ['who']);
    else this.#refuse();
  }

  #refuse(): void {
    countRefusal('native', 'unauthenticated');
    this.#connection.close();
  }
}
