import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { PATIENCE_MS } from '../../../../test/support/until.ts';
import { authService } from '../../api/auth_pb.ts';
import type { Member } from '../api.ts';
import type { MemberOptions } from '../member/options.ts';
import { enableSharding, LONG_TIMEOUT } from '../served.fixture.ts';
import { type Server, startServer } from '../start.ts';
import type { MethodTable } from '../transport/call.ts';
import { MemoryClient } from '../transport/memory.fixture.ts';
import { createServices } from './assemble.ts';

export const LAYOUTS = ['single-group', 'sharded'] as const;
const ROOT = { name: 'root', password: 'secret' };

/** Returns a member's methods, which are served until the test ends. */
export function methodsOf(t: TestContext, member: Member): MethodTable {
  const services = createServices(member);
  t.after(() => services.stop());
  return services.methods;
}

/** On a busy machine, a member's own requests can take longer than their default timeout of a few seconds. */
export function extendTimeouts(member: Member): void {
  const [call, run] = [member.call.bind(member), member.run.bind(member)];
  member.call = (request, options) => call(request, { timeoutMs: PATIENCE_MS, ...options });
  member.run = (job, options) => run(job, { timeoutMs: PATIENCE_MS, ...options });
}

/** Starts a real member in memory, with its services and no sockets. */
export async function startServices(
  t: TestContext,
  layout: (typeof LAYOUTS)[number] = 'single-group',
  options: Partial<MemberOptions> = {},
): Promise<Server & { readonly methods: MethodTable; readonly client: MemoryClient }> {
  const server = await startServer({ name: 'a', directory: null, cluster: null, ...options });
  extendTimeouts(server.member);
  const methods = methodsOf(t, server.member);
  t.after(server.member.environment.keepProcess());
  t.after(() => server.close());
  assert(await server.member.catchUp(LONG_TIMEOUT.timeoutMs));
  if (layout === 'sharded') await enableSharding([server], ['m']);
  return { ...server, methods, client: new MemoryClient(methods) };
}

/** Enables authentication, and returns a token of the user `root`. */
export async function enableAuth(client: MemoryClient): Promise<string> {
  const { userAdd, userGrantRole, authEnable, authenticate } = authService;
  await client.request(userAdd, userAdd.request.of(ROOT)).read();
  await client.request(userGrantRole, userGrantRole.request.of({ user: 'root', role: 'root' })).read();
  await client.request(authEnable, authEnable.request.of()).read();
  return (await client.request(authenticate, ROOT).read())?.token ?? assert.fail('no token');
}
