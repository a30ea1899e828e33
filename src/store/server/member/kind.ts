/** The kinds of member, and the behaviour that depends on the kind. */
import type { Endpoint } from '../../../runtimes/host/net/endpoint.ts';
import type { Occasion } from '../closed-time/closed-time.ts';

export type MemberKind =
  /** The member of `coterie serve` or `coterie etcd`. */
  | { readonly type: 'server' }
  /** The member of a tool that reads or repairs a stopped member's directory. */
  | { readonly type: 'offline'; readonly countsClosedTime?: boolean }
  /** The member of a plain `open()`. It runs in the application's own thread. */
  | { readonly type: 'embedded' }
  | SharedKind
  | InstanceKind;

/**
 * The member of a shared directory. Its only clients are the processes that share the directory, and all are treated as
 * in-process clients.
 */
export interface SharedKind {
  readonly type: 'shared';
  readonly occasion: Occasion;
}

/** The member of `open()` with `cluster`. Its readiness probes fail until the caller clears the member's `isOpening`. */
export interface InstanceKind {
  readonly type: 'instance';
  /**
   * The address of each instance of the service. These are extra addresses to dial, and replace `cluster` in the
   * duplicate-member checks (admit.ts).
   */
  readonly instances: ReadonlyMap<string, Endpoint>;
}

const SERVER: MemberKind = { type: 'server' };

/** Returns whether the member dials and accepts peers. A plain `open()` does so if its directory lists peers. */
export function contactsPeers(kind: MemberKind = SERVER): boolean {
  switch (kind.type) {
    case 'server':
    case 'embedded':
    case 'instance':
      return true;
    case 'offline':
    case 'shared':
      return false;
    default:
      return kind satisfies never;
  }
}

/**
 * Returns why the process is starting the store (`open`, `takeover` or `command`). Returns null for kinds of member
 * whose TTLs always pause while the store is closed.
 */
export function occasionOf(kind: MemberKind = SERVER): Occasion | null {
  switch (kind.type) {
    case 'embedded':
      return 'open';
    case 'shared':
      return kind.occasion;
    case 'offline':
      return kind.countsClosedTime ? 'command' : null;
    case 'server':
    case 'instance':
      return null;
    default:
      return kind satisfies never;
  }
}

/**
 * Returns whether the member may raise the format above `BASE_FORMAT`, which rules out a rollback. A CLI command must
 * leave a directory readable for the program that owns it, which may run the previous release. So must a process that
 * takes over from such a program.
 */
export function mayEndRollback(kind: MemberKind = SERVER): boolean {
  switch (kind.type) {
    case 'server':
    case 'embedded':
    case 'instance':
      return true;
    case 'shared':
      return kind.occasion === 'open';
    case 'offline':
      return false;
    default:
      return kind satisfies never;
  }
}

/** Returns whether the member runs for a command of the CLI, and not for the program or server that owns the store. */
export function isCommand(kind: MemberKind = SERVER): boolean {
  return kind.type === 'offline' || (kind.type === 'shared' && kind.occasion === 'command');
}

/** Returns whether the member keeps its process or thread alive until it stops. An open peer port always does. */
export function keepsProcess(kind: MemberKind = SERVER): boolean {
  return kind.type !== 'embedded';
}

export function instancesOf(kind: MemberKind = SERVER): InstanceKind['instances'] | undefined {
  return kind.type === 'instance' ? kind.instances : undefined;
}
