import {
  clusterService,
  type Member,
  MemberAddRequest,
  type MemberAddResponse,
  MemberId,
  MemberListRequest,
  type MemberListResponse,
} from '../api/cluster_pb.ts';
import { hasNameOrId } from '../api/member-status.ts';
import { checkNewName } from '../machine/member-checks.ts';
import type { StoreStatus } from './backends/backend.ts';
import { RejectedError, type RemoteBackend } from './backends/remote.ts';
import { type ConnectOptions, connectBackend, credentialsFor } from './connection.ts';

/** Client for the cluster membership API: lists, adds, removes and promotes members. */
export class Members implements AsyncDisposable {
  readonly #backend: RemoteBackend;
  readonly #scheme: string;

  /** @param connect  replaces the real network in a simulation */
  constructor(
    endpoints: readonly string[],
    options: ConnectOptions = {},
    connect: typeof connectBackend = connectBackend,
  ) {
    const credentials = credentialsFor(endpoints, options);
    this.#backend = connect(endpoints, options, credentials);
    this.#scheme = credentials === null ? 'http' : 'https';
  }

  get tlsFailure(): string | null {
    return this.#backend.tlsFailure;
  }

  get proxyFailure(): string | null {
    return this.#backend.proxyFailure;
  }

  list(request: Partial<MemberListRequest> = {}): Promise<MemberListResponse> {
    return this.#backend.request(clusterService.memberList, MemberListRequest.of(request), true);
  }

  status(): Promise<StoreStatus> {
    return this.#backend.status(undefined);
  }

  async find(nameOrId: string): Promise<Member> {
    const listed = (await this.list()).members;
    const members = listed.map((one) => ({ ...one, name: one.reserved || one.name }));
    // A member that runs as `coterie etcd` also has the name that etcd's clients see.
    const [found, other] = members.filter(
      (one, index) => hasNameOrId(one, nameOrId) || (nameOrId !== '' && listed[index]?.name === nameOrId),
    );
    if (found !== undefined && other !== undefined) {
      const ids = `${found.id.toString(16)} and ${other.id.toString(16)}`;
      throw new RejectedError(`'${nameOrId}' is a name of two members, ${ids}: give the ID instead`);
    }
    if (found !== undefined) return found;
    throw new RejectedError(
      `member '${nameOrId}' not found; the members are ${members.map(({ name }) => name).join(', ')}`,
    );
  }

  /** @param replaces  name or ID of the member to replace, or null */
  async add(
    peer: string,
    name: string,
    replaces: string | null,
    ofInstance: Partial<Pick<MemberAddRequest, 'instance' | 'isSuccessor'>> = {},
  ): Promise<MemberAddResponse & { readonly member: Member }> {
    const problem = name === '' ? null : checkNewName(name);
    if (problem !== null) throw new RejectedError(problem);
    const replacedId = replaces === null ? 0n : (await this.find(replaces)).id;
    const request = MemberAddRequest.of({
      peerUrls: [`${this.#scheme}://${peer}`],
      name,
      replaces: replacedId,
      ...ofInstance,
    });
    const response = await this.#backend.request(clusterService.memberAdd, request, false);
    if (response.member === null)
      throw new RejectedError(
        "the cluster's response does not include the added member: list the members to see whether it was added",
      );
    return { ...response, member: response.member };
  }

  async change(how: 'memberRemove' | 'memberPromote', id: bigint): Promise<void> {
    await this.#backend.request(clusterService[how], MemberId.of({ id }), false);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#backend.close();
  }
}
