import { describeStall, stallOf } from '../../api/calls/member-warnings.ts';
import type { MemberStatus } from '../../api/member-status.ts';
import type { JoinRuntime } from './cluster-client.ts';

/** Fetches the status of the member that `known` reports as the leader. Throws if that member is not the leader. */
export async function leaderStatus(known: MemberStatus, runtime: JoinRuntime): Promise<MemberStatus> {
  if (known.leader === known.name) return known;
  const address = known.members.find(({ name }) => name === known.leader)?.clientAddress;
  if (address) {
    await using leader = runtime.connect([address]);
    const status = await leader.status();
    if (status.clusterId === known.clusterId && status.leader === status.name) return status;
  }
  throw new Error(describeNoLeader(known));
}

export function describeNoLeader(status: MemberStatus): string {
  const { name, members } = status;
  const stall = stallOf(status);
  if (stall?.isCutOff) return `${name} knows no leader: ${describeStall(stall)}`;
  return `there is no leader: a majority of ${members.map((member) => member.name).join(', ')} must be running`;
}
