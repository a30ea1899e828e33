/**
 * Stops a copy of a data directory while its original runs, and at later starts too.
 *
 * A recent copy passes the check of incarnations, so peers would take it for the restarted member, and two processes
 * would vote under one name. The peers make a check of their own: see runtimes/host/net/unlisted-callers.ts.
 */
import type { NodeId } from '../../../kernel/address.ts';
import type { Membership } from '../../../replication/membership.ts';
import { type Endpoint, formatEndpoint } from '../../../runtimes/host/net/endpoint.ts';
import type { ClusterNames } from '../../../runtimes/host/net/handshake.ts';
import type { ConfiguredAddresses } from '../../../runtimes/host/net/unlisted-callers.ts';
import { DuplicateMemberError } from '../membership/admission/errors.ts';
import { type Presence, probeNode } from '../membership/admission/probe.ts';
import { DUPLICATE, RefusalFile } from '../membership/admission/refusal-file.ts';
import { realEnvironment } from '../real-environment.ts';
import type { MemberOptions } from './options.ts';

/** How long a member with a new address watches its old one, where the original of a copy may be restarting. */
const DUPLICATE_SEARCH_MS = 3_000;
const DUPLICATE_POLL_INTERVAL_MS = 200;
const PROBE_MS_MAX = 2_000;
/** A pod's name may still resolve to its previous IP address, where nothing answers. That delays every start. */
const UNMOVED_SERVER_PROBE_MS_MAX = 1_000;

/**
 * Returns the addresses in the `cluster` of `open()` or the `--cluster` of `serve`, or null for a member that has
 * neither. etcd's `--initial-cluster` does not count, because it is not kept up to date.
 */
export function configuredAddresses(options: MemberOptions): ConfiguredAddresses | null {
  const { name, instances, cluster, joins, announces, peerAddress } = options;
  const all = instances ?? (joins === undefined && announces !== false ? cluster : null);
  const own = peerAddress ?? cluster?.get(name);
  if (all === null || own === undefined) return null;
  return { own: formatEndpoint(own), all: Array.from(all.values(), formatEndpoint) };
}

interface StartingMember {
  readonly options: MemberOptions;
  readonly configured: ConfiguredAddresses;
  readonly listen: Endpoint;
  readonly membership: Membership;
  readonly names: ClusterNames;
}

/**
 * This check must end before the member dials a peer, and before it listens, because its stored address may lead to
 * itself.
 * @throws DuplicateMemberError
 */
export async function refuseCopy(starting: StartingMember): Promise<void> {
  const { options, configured, membership, names } = starting;
  const file = new RefusalFile(DUPLICATE, options);
  const refusedAt = (await file.load(names.clusterId))?.addresses ?? [];
  const sharesAddress = membership.addresses
    .values()
    .some(({ peer }) => peer !== null && configured.all.includes(formatEndpoint(peer)));
  // A container may get another address at each start, so a known copy is also refused among any new addresses.
  if (refusedAt.includes(configured.own) || (refusedAt.length > 0 && !sharesAddress))
    throw new DuplicateMemberError(
      options.name,
      'was running, or seemed paused, elsewhere at an earlier start',
      file.path,
    );
  const evidence = await findOriginal(starting);
  if (evidence === null) return;
  await file.save({ clusterId: names.clusterId, addresses: [...refusedAt, configured.own] });
  throw new DuplicateMemberError(options.name, evidence, file.path);
}

/** Returns the evidence that this member runs at its stored address, or seems to be paused there. Null for none. */
async function findOriginal(starting: StartingMember): Promise<string | null> {
  const { options, configured, listen, membership, names } = starting;
  const { name, tls, instances } = options;
  const stored = membership.addresses.get(name)?.peer ?? null;
  if (stored === null || membership.addresses.size === 1) return null;
  const address = formatEndpoint(stored);
  if (address === formatEndpoint(listen)) return null; // a second process cannot listen there
  const hasMoved = address !== configured.own;
  const timeoutMs = hasMoved || instances !== undefined ? PROBE_MS_MAX : UNMOVED_SERVER_PROBE_MS_MAX;
  const deadlineMs = realEnvironment.now() + (hasMoved ? DUPLICATE_SEARCH_MS : 0);
  const probe = (node: NodeId, at: Endpoint): Promise<Presence> =>
    probeNode(at, node, names, tls?.credentials ?? null, timeoutMs);
  let presence = await probe(name, stored);
  while (presence !== 'running' && realEnvironment.now() < deadlineMs) {
    await realEnvironment.sleep(DUPLICATE_POLL_INTERVAL_MS);
    presence = await probe(name, stored);
  }
  if (presence === 'running') return `is already running at ${address}`;
  if (presence === 'absent' || !hasMoved) return null;
  // A proxy without a backend can be silent too. So also require a member that runs outside the configured addresses.
  for (const [other, { peer }] of membership.addresses) {
    if (other === name || peer === null || configured.all.includes(formatEndpoint(peer))) continue;
    if ((await probe(other, peer)) === 'running')
      return `may be paused at ${address}, which accepts connections, and "${other}" is still running at its old address`;
  }
  return null;
}
