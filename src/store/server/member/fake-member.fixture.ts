import { MemoryStorage } from '../../../kernel/storage/memory-storage.ts';
import { VERSION } from '../../../kernel/version.ts';
import { type StoreRefusal, StoreRequest, type StoreResponse } from '../../api/command_pb.ts';
import type { MemberStatus } from '../../api/member-status.ts';
import type { ResponseTo } from '../../api/response.ts';
import { executeCommand, read } from '../../machine/execute.fixture.ts';
import { StoreMachine } from '../../machine/machine.ts';
import { isLeaseQuery, isReadOnly, toCommand, validate } from '../../machine/validate.ts';
import type { CallOptions, Member } from '../api.ts';
import { SingleGroupWatchEngine } from '../keyspace/single-group-watch-engine.ts';
import { TimeSlicer } from '../keyspace/time-slicer.ts';
import { realEnvironment } from '../real-environment.ts';

/**
 * A member for testing services: a real state machine in memory, without replication. A test can override its status
 * and its handling of requests.
 */
export class FakeMember implements Member {
  #nextLeaseId = 0xabcn;
  readonly name = 'fake';
  readonly isReceivingState = false;
  readonly isFounding = false;
  isOpening = false;
  hasMet = (): boolean => false;
  refusalToShard = (): string | null => null;
  checkCompareLimit = (): null => null;
  isInGroup = (): boolean => true;
  findLaggingGroup = async (): Promise<number | null> => null;
  readonly calls: { readonly request: StoreRequest; readonly options: CallOptions }[] = [];
  /** Overrides fields of `status()`. */
  standing: Partial<MemberStatus> = {};
  /** If not null, handles requests in place of the state machine. */
  instead: ((request: StoreRequest, options: CallOptions) => Promise<StoreResponse>) | null = null;

  readonly #machine = new StoreMachine(new MemoryStorage());
  readonly auth: Member['auth'] = this.#machine.auth;
  readonly isAuthLoaded = true;
  readonly isSharded = false;
  readonly clusterFormat = 11;
  diskSpace: Member['diskSpace'] = null;
  isFreeingDiskSpace = false;
  reusableBytes = 0;
  waits: Member['waits'] = { diskMs: 0, commandMs: 0 };
  readonly heldUpMs = 0;
  cutOffMs = 0;
  readonly environment = realEnvironment;
  readonly watches: Member['watches'] = {
    responseSlicer: new TimeSlicer({ environment: realEnvironment }),
    fetchWatchPosition: () => null,
    openWatch: (request, wake) => this.#machine.openWatch(request, wake),
    readWatch: (watch) => new TimeSlicer({ environment: realEnvironment }).run(this.#machine.readWatch(watch)),
    closeWatch: (watch) => this.#machine.closeWatch(watch),
    createWatchEngine: (stream) => new SingleGroupWatchEngine(stream, realEnvironment),
  };
  #slot = 0;
  leaderLostAtMs: number = Number.NEGATIVE_INFINITY;

  get hasLeader(): boolean {
    return this.status().leader !== null;
  }

  async catchUp(): Promise<boolean> {
    return true;
  }

  async call<Request extends StoreRequest>(
    request: Request,
    options: CallOptions = {},
  ): Promise<ResponseTo<Request> | StoreRefusal> {
    this.calls.push({ request, options });
    const response = await (this.instead ?? this.#execute)(request, options);
    return response as ResponseTo<Request> | StoreRefusal;
  }

  readonly #execute = async (request: StoreRequest, { encoded }: CallOptions): Promise<StoreResponse> => {
    this.#slot += 1;
    if (request.type === 'leaseGrant' && request.id === 0n)
      return this.#execute({ ...request, id: this.#nextLeaseId++ }, {});
    if (isLeaseQuery(request)) {
      return this.#machine.consult(StoreRequest.encode(request), performance.now());
    }
    if (isReadOnly(request)) return validate(request) ?? read(this.#machine, request);
    const command = toCommand(request, encoded);
    return 'type' in command ? command : executeCommand(this.#machine, command);
  };

  /** Returns null, because a fake member has no replica. Clients then fall back to gRPC. */
  connectClient(): null {
    return null;
  }

  run(): never {
    throw new Error('a fake member has no router');
  }

  buildResponse(): never {
    throw new Error('a fake member has no native clients');
  }

  status(): MemberStatus {
    const { revision, compactRevision, bytes } = this.#machine.stats();
    return {
      clusterId: 0xc0_7e_21_eb_ad_c0_ff_een,
      memberId: 0xfeed_face_cafe_beefn,
      name: this.name,
      members: [
        {
          id: 0xfeed_face_cafe_beefn,
          name: this.name,
          peerAddress: '127.0.0.1:2380',
          clientAddress: '127.0.0.1:2379',
          learner: false,
        },
      ],
      leader: this.name,
      leaderId: 0xfeed_face_cafe_beefn,
      round: 7,
      chosenSlot: this.#slot,
      appliedSlot: this.#slot,
      revision,
      compactRevision,
      isFull: false,
      storageBytes: bytes,
      storageBytesInUse: bytes,
      version: VERSION,
      sessions: 1,
      sessionBytes: 72,
      answerBytes: 0,
      ...this.standing,
    };
  }

  async changeMembers(): Promise<string | null> {
    return 'it is alone, and a fake';
  }

  async refresh(): Promise<void> {}

  async estimateHistory(): Promise<void> {}

  async transferLeadership(): Promise<void> {}

  async holdForReads(): Promise<null> {
    return null;
  }

  pin(): never {
    throw new Error('a fake member has no storage to pin');
  }

  onBackupServed(): void {}

  async reclaim(): Promise<void> {}

  noteCompactRequest(): void {}

  async waitForDiskSpace(): Promise<void> {}

  async raiseFormat(): Promise<never> {
    throw new Error('a fake member cannot raise its format');
  }

  async purge(): Promise<never> {
    throw new Error('a fake member cannot purge');
  }

  async close(): Promise<void> {}
}
