import { setTimeout } from 'node:timers/promises';
import { printable } from '../../../kernel/text/printable.ts';
import { isDeadlineIn } from '../../../store/api/calls/is-deadline.ts';
import { isReservedId } from '../../../store/api/deadline.ts';
import {
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  LeaseRevokeRequest,
  LeasesRequest,
  LeaseTimeToLiveRequest,
} from '../../../store/api/lease_pb.ts';
import { keysInside } from '../../../store/api/namespace-prefix.ts';
import { isRefused } from '../../../store/api/refusal.ts';
import type { ResponseTo } from '../../../store/api/response.ts';
import type { Backend, EtcdRequest } from '../../../store/client/backends/backend.ts';
import { connectBackend } from '../../../store/client/connection.ts';
import { toBytes, toText } from '../../../store/client/kv/bytes.ts';
import { RefusedError } from '../../../store/client/kv/errors.ts';
import type { Namespace } from '../../../store/facade/store.ts';
import { leaseDigits } from '../../../store/machine/lease/leases.ts';
import type { Arguments } from '../../arguments.ts';
import { type Command, CommandFailure, EXIT } from '../../command.ts';
import type { DirectoryOptions } from '../../flags/directory-access.ts';
import { parseNamespace } from '../../flags/namespace.ts';
import { DATA_FLAGS, parseLeaseId, withNamespace, withTarget } from '../../flags/store-access.ts';
import { printResult, toJsonPieces } from '../../output/json.ts';
import { writePieces } from '../../output/pieces.ts';
import type { Terminal } from '../../terminal.ts';
import { parseDuration, SECOND_MS, wholeUnits } from '../../values/duration.ts';

const grant: Command = {
  name: 'lease grant',
  summary: 'Create a lease',
  arguments: ['TTL'],
  flags: DATA_FLAGS,
  notes: `
Prints the lease ID. TTL is a duration such as 60 or 5m, and is raised to 2s if shorter. Unless the lease is
kept alive, it expires after TTL and its keys are deleted. A lease belongs to the whole store, also with
--namespace.

Example:

  $0 put workers/7 here --lease $($0 lease grant 60)
`,
  async run(given, terminal) {
    const ttlSeconds = parseDuration(given.at(0), 'TTL', wholeUnits(SECOND_MS, 1, 9_000_000_000)) / SECOND_MS;
    const granted = await send(given, terminal, LeaseGrantRequest.of({ ttlSeconds }));
    const id = leaseDigits(granted.id);
    return printResult(given, terminal, { id, ttlSeconds: granted.ttlSeconds }, `${id}\n`);
  },
};

const revoke: Command = {
  name: 'lease revoke',
  summary: 'Revoke a lease and delete its keys',
  arguments: ['ID'],
  flags: DATA_FLAGS,
  notes: `
The keys are deleted atomically, at one revision. With --namespace, a lease that has keys outside the namespace
is not revoked. The deadline of a key with a TTL cannot be revoked: delete the key instead.

Example:

  $0 lease revoke $($0 lease grant 60)
`,
  async run(given, terminal) {
    const id = parseLeaseId(given.at(0));
    const namespace = parseNamespace(given);
    if (await isDeadline(given, terminal, id)) throw notALease(given.at(0), 'revoked: delete the key instead');
    if (namespace !== undefined) {
      // This misses a key that is attached between the check and the revocation.
      const { keys } = await send(given, terminal, LeaseTimeToLiveRequest.of({ id, keys: true }));
      if (keysInside(toBytes(namespace, 'a prefix'), keys).length < keys.length) {
        throw new CommandFailure(
          `lease ${given.at(0)} was not revoked, because it has keys outside the namespace "${namespace}"`,
        );
      }
    }
    const { revision } = await send(given, terminal, LeaseRevokeRequest.of({ id }));
    return printResult(given, terminal, { revision }, `revision ${revision}\n`);
  },
};

/** Caps the interval, because a Node timer of 2^31 ms or more fires immediately. */
const KEEP_ALIVE_INTERVAL_MS_MAX = 86_400_000;

const keepAlive: Command = {
  name: 'lease keep-alive',
  summary: 'Keep a lease alive until Ctrl-C',
  arguments: ['ID'],
  flags: { once: { help: 'Renew the lease once and exit' }, ...DATA_FLAGS },
  output: 'stream',
  notes: `
Prints the TTL after each renewal. Exits with an error if the lease has expired or was revoked.

Example:

  $0 lease keep-alive $($0 lease grant 60) --once
`,
  async run(given, terminal) {
    const request = LeaseKeepAliveRequest.of({ id: parseLeaseId(given.at(0)) });
    const interrupted = new AbortController();
    const notRenewed = new CommandFailure('interrupted: the lease was not renewed');
    void terminal.interrupted().then(() => interrupted.abort(notRenewed));
    const { signal } = interrupted;
    const renew = async (backend: Backend): Promise<void> => {
      if (await isDeadlineIn(request.id, (query) => call(backend, query)))
        throw notALease(given.at(0), 'renewed: put the key again with a new TTL');
      while (!signal.aborted) {
        const { ttlSeconds } = await call(backend, request);
        if (ttlSeconds <= 0) throw leaseNotFound(given.at(0));
        await printResult(given, terminal, { ttlSeconds }, `${ttlSeconds} s from now\n`);
        if (given.has('once')) break;
        const waitMs = Math.min((ttlSeconds * 1_000) / 3, KEEP_ALIVE_INTERVAL_MS_MAX);
        await setTimeout(waitMs, undefined, { signal }).catch(() => {});
      }
    };
    try {
      await withLeases(given, terminal, renew, { needsOwner: !given.has('once'), signal });
    } catch (error) {
      if (!signal.aborted || given.has('once')) throw error;
    }
    return EXIT.ok;
  },
};

const ttl: Command = {
  name: 'lease ttl',
  summary: "Show a lease's remaining TTL and its keys",
  arguments: ['ID'],
  flags: DATA_FLAGS,
  notes: `
Prints the remaining and the granted TTL, followed by one line per attached key. With --namespace, prints
only the keys inside the namespace. ID may also be the deadline of a key with a TTL, which has no granted TTL.

Example:

  $0 lease ttl $($0 lease grant 60)
`,
  async run(given, terminal) {
    const request = LeaseTimeToLiveRequest.of({ id: parseLeaseId(given.at(0)), keys: true });
    const { ttlSeconds, grantedTtlSeconds, keys } = await send(given, terminal, request);
    const hasDeadline = await isDeadline(given, terminal, request.id);
    if (ttlSeconds < 0)
      throw hasDeadline ? new CommandFailure(`deadline ${given.at(0)} has passed`) : leaseNotFound(given.at(0));
    const time = hasDeadline ? `${ttlSeconds} s until the deadline` : `${ttlSeconds} s of ${grantedTtlSeconds} s`;
    const names = keysInside(toBytes(parseNamespace(given) ?? '', 'a prefix'), keys).map(toText);
    const pieces = given.has('json')
      ? toJsonPieces({ ttlSeconds, grantedTtlSeconds: hasDeadline ? null : grantedTtlSeconds, keys: names })
      : [time, ...names].map((line) => `${printable(line)}\n`);
    await writePieces(terminal, pieces);
    return EXIT.ok;
  },
};

const list: Command = {
  name: 'lease list',
  summary: 'List all lease IDs, in order of expiry',
  arguments: [],
  flags: DATA_FLAGS,
  notes: `
With --namespace, reads the names of all keys in the namespace, and lists their leases in the order of the keys.
The deadlines of keys with a TTL are not leases, and are not listed.

Example:

  $0 lease list
`,
  async run(given, terminal) {
    const leases = given.has('namespace')
      ? await leasesOfNamespace(given, terminal)
      : (await send(given, terminal, LeasesRequest.of())).leases.map(({ id }) => id);
    const ids = leases.map((id) => leaseDigits(id));
    return printResult(given, terminal, { leases: ids }, ids.map((id) => `${id}\n`).join(''));
  },
};

export const lease: readonly Command[] = [grant, revoke, keepAlive, ttl, list];

async function leasesOfKeys(store: Namespace): Promise<bigint[]> {
  const ids = new Set<bigint>();
  for await (const { lease } of store.range({ prefix: '' }, { keysOnly: true })) if (lease !== 0n) ids.add(lease);
  return [...ids];
}

async function leasesOfNamespace(given: Arguments, terminal: Terminal): Promise<bigint[]> {
  const ids = await withNamespace(given, terminal, leasesOfKeys);
  const hasDeadlines = await isDeadline(given, terminal, ids.find(isReservedId) ?? 0n);
  return hasDeadlines ? ids.filter((id) => !isReservedId(id)) : ids;
}

function isDeadline(given: Arguments, terminal: Terminal, id: bigint): Promise<boolean> {
  return isDeadlineIn(id, (query) => send(given, terminal, query));
}

function notALease(id: string, refusal: string): CommandFailure {
  return new CommandFailure(`${id} is the deadline of a key with a TTL, and cannot be ${refusal}`);
}

function leaseNotFound(id: string): CommandFailure {
  return new CommandFailure(`lease ${id} not found: it has expired, was revoked, or was never granted`);
}

/** Runs `use` on the whole store, because leases are not scoped to a namespace. */
function withLeases<T>(
  given: Arguments,
  terminal: Terminal,
  use: (backend: Backend) => Promise<T>,
  options: DirectoryOptions = {},
): Promise<T> {
  parseNamespace(given); // a bad prefix is an error even where it has no effect
  return withTarget(given, terminal, options, {
    directory: (backend) => use(backend).finally(backend.clock.keepProcess()),
    server(endpoints, access) {
      const backend = connectBackend(endpoints, access);
      return use(backend).finally(() => backend.close());
    },
  });
}

async function call<Request extends EtcdRequest>(backend: Backend, request: Request): Promise<ResponseTo<Request>> {
  const response = await backend.call(request, undefined);
  if (isRefused(response)) throw new RefusedError(response.code, response.message);
  return response;
}

function send<Request extends EtcdRequest>(
  given: Arguments,
  terminal: Terminal,
  request: Request,
): Promise<ResponseTo<Request>> {
  return withLeases(given, terminal, (backend) => call(backend, request));
}
