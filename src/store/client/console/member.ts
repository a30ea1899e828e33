/** Connects the console to a member. The server imports no client code, so whoever assembles a member passes this in. */
import { MAX_KEY } from '../../../kernel/storage.ts';
import type { ConsoleMode } from '../../api/console.ts';
import type { Span } from '../../api/span.ts';
import { type Access, mergePermissions } from '../../machine/auth/permissions.ts';
import { parsePrincipal } from '../../machine/auth/principal.ts';
import { ROOT } from '../../machine/auth/users.ts';
import type { Member, MemberConsole } from '../../server/index.ts';
import { BackedStore } from '../backed-store.ts';
import type { Backend } from '../backends/backend.ts';
import { localClock } from '../kv/clock.ts';

/** @param mode  Default: `read`, except for anonymous requests from other machines */
export function memberConsole(mode?: ConsoleMode): MemberConsole | undefined {
  if (mode === 'off') return undefined;
  return {
    allowsAnonymousRemote: mode !== undefined,
    async respond(member, principal, { method, url }) {
      const { respond } = await import('./respond.ts');
      const user = member.auth.state.isEnabled ? parsePrincipal(principal).name : null;
      const viewer = {
        store: new BackedStore(backendFor(member, principal)),
        user,
        readable: user === null ? null : permittedKeys(member, user, 'read'),
        writable: user === null ? null : permittedKeys(member, user, 'write'),
        allowWrites: mode === 'write',
      };
      return respond(viewer, method, url.pathname.slice(1), url.searchParams);
    },
  };
}

/** Every request carries `principal`, so the store authorizes it as it does a client's request. */
function backendFor(member: Member, principal: string): Backend {
  return {
    clock: localClock,
    call: (request) => member.call(request, { principal }),
    status: async () => ({ ...member.status() }),
    watch() {
      throw new Error("the console must not watch: a member's own watches are not checked against permissions");
    },
    close: async () => {},
  };
}

/** Returns null if the user has this access to every key. */
function permittedKeys({ auth: { state } }: Member, user: string, access: Access): readonly Span[] | null {
  const roles = state.users.get(user)?.roles ?? [];
  if (roles.includes(ROOT)) return null;
  const spans = mergePermissions(roles.flatMap((role) => state.roles.get(role) ?? []))[access];
  return spans.some(({ from, to }) => from <= '\0' && to === MAX_KEY) ? null : spans;
}
