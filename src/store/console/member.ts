/** Connects the console to a member. The server does not import the console, so the caller passes this in. */
import type { Permission } from '../api/auth_pb.ts';
import type { StoreRequest, StoreResponse } from '../api/command_pb.ts';
import type { ConsoleMode } from '../api/console.ts';
import type { Backend } from '../client/backends/backend.ts';
import { localClock } from '../client/kv/clock.ts';
import { BackedStore } from '../facade/backed-store.ts';
import { parsePrincipal, TRUSTED } from '../machine/auth/principal.ts';
import { ROOT } from '../machine/auth/users.ts';
import type { Member, MemberConsole } from '../server/index.ts';
import type { Viewer } from './context.ts';
import { permittedKeys } from './permissions.ts';

type Track = (request: StoreRequest, pending: Promise<StoreResponse>) => void;

/**
 * @param mode  Default: `read`, except for anonymous requests from other machines
 * @param isStandalone  whether `open()` runs the member without a cluster
 */
export function memberConsole(mode?: ConsoleMode, isStandalone = false): MemberConsole | undefined {
  if (mode === 'off') return undefined;
  const viewerFor = (member: Member, principal: string, track?: Track): Viewer => {
    const user = member.auth.state.isEnabled ? parsePrincipal(principal).name : null;
    return {
      store: new BackedStore(backendFor(member, principal, track)),
      user,
      ...permittedKeys(user === null ? null : permissionsOf(member, user)),
      allowWrites: mode === 'write',
      isStandalone,
      trustedStore: new BackedStore(backendFor(member, TRUSTED)),
    };
  };
  return {
    allowsAnonymousRemote: mode !== undefined,
    allowWrites: mode === 'write',
    isStandalone,
    async respond(member, principal, { method, url, header, origin, body = new Uint8Array() }, calls) {
      const { respond } = await import('./respond.ts');
      const form = async () => ({ type: header('content-type'), body });
      const track: Track = (request, pending) => calls?.track(request, pending, { ...origin, principal });
      return respond(viewerFor(member, principal, track), method, url.pathname.slice(1), url.searchParams, form);
    },
    async findProblems(member, principal, namespaces) {
      const { findProblems } = await import('./problems.ts');
      return findProblems(viewerFor(member, principal), member.status(), namespaces);
    },
  };
}

/** Every request carries `principal`, so the store authorizes it as it does a client's request. */
function backendFor(member: Member, principal: string, track?: Track): Backend {
  return {
    clock: localClock,
    call: (request) => {
      const pending = member.call(request, { principal });
      track?.(request, pending);
      return pending;
    },
    async status() {
      await member.estimateHistory();
      return { ...member.status() };
    },
    watch() {
      throw new Error("the console must not watch: a member's own watches are not checked against permissions");
    },
    close: async () => {},
  };
}

/** Returns null for a user with the root role. */
function permissionsOf({ auth: { state } }: Member, user: string): Permission[] | null {
  const roles = state.users.get(user)?.roles ?? [];
  return roles.includes(ROOT) ? null : roles.flatMap((role) => state.roles.get(role) ?? []);
}
