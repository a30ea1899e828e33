/**
 * Decides from a member's first message whether its release is recent enough for this client. Members do not check
 * their clients' releases.
 */
import { isSupportedRelease, OLDEST_SUPPORTED_RELEASE, VERSION } from '../../../kernel/version.ts';
import { FORMAT_0_6 } from '../../../runtimes/host/directory/format.ts';
import type { View } from '../../api/calls/native-messages.ts';

/**
 * Returns why the member's cluster is too old for this client, or null if it is recent enough. Below format 10, a
 * member could ignore fields of a request, and so execute a different request. Members that report their release reject
 * such old peers.
 */
export function checkClusterRelease({ release, format = 0 }: Pick<View, 'release' | 'format'>): string | null {
  if (release === undefined ? format >= FORMAT_0_6 : isSupportedRelease(release)) return null;
  const found =
    release === undefined
      ? 'the cluster has not finished its upgrade to release 0.6 or later'
      : `the member runs release ${release}`;
  return `${found}, and this client (${VERSION}) needs ${OLDEST_SUPPORTED_RELEASE} or later: upgrade the members first`;
}
