/**
 * Decides whether a peer's release can run beside this one. Like etcd, Coterie supports a skew of one release.
 *
 * A handshake names its release only since 0.11. Before that, its format is the only evidence: 0.6 and earlier announce
 * less than `BASE_FORMAT`, but 0.7 to 0.9 look like 0.10, and are admitted.
 */
import type { NodeId } from '../../../kernel/address.ts';
import { isSupportedRelease, OLDEST_SUPPORTED_RELEASE, VERSION } from '../../../kernel/version.ts';
import { BASE_FORMAT, FORMAT_UNNAMED } from '../directory/format.ts';

/** The fields of a handshake that describe the sender's release. */
interface Announcement {
  readonly from: NodeId;
  readonly release?: string;
  readonly format?: number;
}

/** This node has closed a connection, because the peer's release is too old. */
export class OutdatedPeerError extends Error {}

/**
 * Returns why a peer is too old for `node`, or null if it is not. Both nodes log the text, so it names both.
 * @param clusterFormat  the format that every peer must read
 */
export function checkRelease(node: NodeId, clusterFormat: number, peer: Announcement): string | null {
  const { from, release, format = FORMAT_UNNAMED } = peer;
  const remedy = `upgrade node "${from}" to ${VERSION}`;
  const isSupported = release === undefined ? format >= BASE_FORMAT : isSupportedRelease(release);
  if (!isSupported) {
    const needed = `node "${node}" runs ${VERSION}, which needs ${OLDEST_SUPPORTED_RELEASE} or later`;
    return `node "${from}" runs release ${release ?? '0.6 or earlier'}, but ${needed}: ${remedy}`;
  }
  if (format >= clusterFormat) return null;
  return `node "${from}" reads formats up to ${format}, but the cluster of node "${node}" has format ${clusterFormat}: ${remedy}`;
}
