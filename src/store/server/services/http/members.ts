import { splitScheme } from '../../../../runtimes/host/net/endpoint.ts';
import type { Member } from '../../api.ts';
import type { Site } from '../../transport/http/site.ts';

/** The path on a peer port at which a new member looks up the cluster that it joins. etcd uses the same. */
export const MEMBERS_PATH = '/members';

/** The JSON body at `MEMBERS_PATH`. */
export interface MembersPage {
  /** The cluster id in hexadecimal. */
  readonly clusterId: string;
  readonly members: readonly {
    readonly id: string;
    readonly node: string;
    /** `host:port` of each peer URL. */
    readonly peerAddresses: readonly string[];
    readonly hasStarted: boolean;
  }[];
}

/** Serves the membership, and nothing else. With TLS, only holders of a peer certificate can connect to ask. */
export function membersSite(member: Member): Site {
  return async ({ url }) => {
    if (url.pathname !== MEMBERS_PATH) return null;
    await member.catchUp();
    const { clusterId, members } = member.status();
    if (clusterId === 0n || members.length === 0) return { status: 503, body: 'this member is still starting\n' };
    const page: MembersPage = {
      clusterId: clusterId.toString(16),
      members: members.map(({ id, name, peerAddress, clientAddress, advertised }) => ({
        id: id.toString(16),
        node: name,
        peerAddresses: advertised?.peerUrls.map((each) => splitScheme(each).rest) ?? [peerAddress],
        hasStarted: clientAddress !== '',
      })),
    };
    return { status: 200, body: JSON.stringify(page), headers: { 'content-type': 'application/json' } };
  };
}
