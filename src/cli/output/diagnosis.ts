import { type ConnectFailure, findConnectFailure, findQuorumLoss, type QuorumLoss } from '../../store/admin/outage.ts';
import { probe } from '../../store/admin/status.ts';
import { RejectedError } from '../../store/client/backends/remote.ts';
import type { ConnectOptions } from '../../store/client/connection.ts';
import { UnavailableError, UnknownOutcomeError } from '../../store/client/kv/errors.ts';
import { LOST_QUORUM_ADVICE } from '../../store/health/availability.ts';

/** Added to TLS errors, because the library's messages name its options and not the CLI's flags. */
const TLS_ADVICE =
  'On the command line, set --cert and --key for a client certificate, and --ca and --crl for the authority';

interface DiagnosisOptions {
  readonly suggestsDirectory?: boolean;
  /** Whether the command changes the membership, which an operator may attempt in order to repair a lost quorum. */
  readonly changesMembers?: boolean;
}

/** Replaces an availability error with one that names the cause, if probing the cluster finds one. */
export async function diagnose(
  error: unknown,
  endpoints: readonly string[],
  options: ConnectOptions,
  { suggestsDirectory = false, changesMembers = false }: DiagnosisOptions = {},
): Promise<unknown> {
  if (!(error instanceof UnavailableError || error instanceof UnknownOutcomeError || error instanceof RejectedError)) {
    return error;
  }
  const responses = await probe(endpoints, options);
  const cause = { cause: error as Error };
  if (responses.size === 0 && error instanceof UnavailableError) {
    const failure = await findConnectFailure(endpoints, options);
    const hint =
      suggestsDirectory && failure.type === 'nothingListens' ? '. For an embedded store, pass --data DIR' : '';
    return new UnavailableError(describeConnectFailure(failure, endpoints) + hint, cause);
  }
  const loss = await findQuorumLoss(responses, options);
  if (loss === null) return error;
  const problem = describeQuorumLoss(loss);
  if (error instanceof UnavailableError)
    return new UnavailableError(`${problem}; nothing was changed`, { ...cause, why: problem });
  const advised = `${problem}. ${LOST_QUORUM_ADVICE}`;
  if (error instanceof UnknownOutcomeError) return new UnknownOutcomeError(changesMembers ? advised : problem, cause);
  return new RejectedError(advised, cause);
}

function describeQuorumLoss({ up, down, voters, quorum }: QuorumLoss): string {
  return (
    `${up.join(', ')} ${up.length === 1 ? 'sees' : 'see'} no quorum: ${voters - down.length} of ${voters} members reachable from here, ` +
    `${quorum} required. The others may have one: check ${down.join(' and ')}, and start those that are down`
  );
}

function describeConnectFailure(failure: ConnectFailure, endpoints: readonly string[]): string {
  switch (failure.type) {
    case 'proxyFailed':
      return failure.reason;
    case 'tlsFailed':
      return `cannot connect to ${failure.endpoint}: ${failure.reason}. ${TLS_ADVICE}`;
    case 'tlsRequired':
      return `${failure.endpoint} requires TLS: pass its CA certificate with --ca, and use https:// or no scheme`;
    case 'notAStore':
      return (
        `${failure.endpoints.join(', ')} accepts connections but does not respond to requests: ` +
        "it may be another program, a peer port, or a hung member; use a member's client address"
      );
    case 'nothingListens': {
      const where = `${endpoints.length === 1 ? '' : 'any of '}${endpoints.join(', ')}`;
      return `cannot connect to ${where}: start a store with 'coterie up', or set --endpoints`;
    }
    default:
      return failure satisfies never;
  }
}
