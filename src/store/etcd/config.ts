/** Validates etcd's flags, and applies etcd's defaults. TLS is in `tls.ts`, and the `initial-*` flags in `bootstrap.ts`. */

import { isWildcard, type Scheme } from '../../runtimes/host/net/endpoint.ts';
import type { RetentionPolicy } from '../api/member-status.ts';
import { allowedHostsProblem } from '../api/security/allowed-hosts.ts';
import { DEFAULT_REQUEST_LIMITS, HIGHEST_REQUEST_LIMITS } from '../machine/validate.ts';
import type { MemberOptions } from '../server/index.ts';
import { advertisedHosts } from '../server/transport/udp/advertised-hosts.ts';
import { parseJwtTtlMs } from './auth-token.ts';
import { EtcdConfigError } from './errors.ts';
import type { FlagValues } from './flag-values.ts';
import type { FlagName } from './flags.ts';
import { parseGoBoolean, parseGoDuration } from './go-values.ts';
import { leaseLimitOf, parseTiming } from './timing.ts';
import { formatUrl, overlap, parseListenUrls, parseUrls, type Url } from './urls.ts';

export interface EtcdConfig {
  readonly name: string;
  readonly directory: string;
  readonly clientListeners: readonly Url[];
  readonly peerListeners: readonly Url[];
  readonly metricsListeners: readonly Url[];
  /** Advertised URLs. Neither list is empty. */
  readonly clientUrls: readonly Url[];
  readonly peerUrls: readonly Url[];
  /** The scheme with which this member connects to its peers. */
  readonly peerScheme: Scheme;
  /** Null if `--host-whitelist` was not given. */
  readonly allowedHosts: readonly string[] | null;
  readonly servesGateway: boolean;
  readonly member: Pick<
    MemberOptions,
    | 'quotaBytes'
    | 'hashCheckIntervalMs'
    | 'reads'
    | 'timing'
    | 'keepHistory'
    | 'tokenTtlMs'
    | 'hasFixedTokenTtl'
    | 'watchProgressIntervalMs'
    | 'requestLimits'
  >;
}

const CLIENT_URL = 'http://localhost:2379';
const PEER_URL = 'http://localhost:2380';
const QUOTA_BYTES = 2 * 2 ** 30;
const { requestBytesMax: REQUEST_BYTES_MAX, txnOperationsMax: TXN_OPERATIONS_MAX } = HIGHEST_REQUEST_LIMITS;
const WATCH_PROGRESS_MS_MIN = 100;
/** The longest delay of a Node.js timer. */
const TIMER_MS_MAX = 2 ** 31 - 1;

/** @param reads  has no flag, because etcd always reads by quorum */
export function parseConfig(values: FlagValues, reads?: MemberOptions['reads']): EtcdConfig {
  refuseUnsupported(values);
  checkFeatureGates(values);
  const name = values.text('name') ?? 'default';
  const timing = parseTiming(values);
  const grpcListeners = parseListenUrls(values, 'listen-client-urls', CLIENT_URL);
  const clientListeners = [...grpcListeners, ...parseListenUrls(values, 'listen-client-http-urls')];
  const peerListeners = parseListenUrls(values, 'listen-peer-urls', PEER_URL);
  const metricsListeners = parseListenUrls(values, 'listen-metrics-urls');
  checkApart([...clientListeners, ...peerListeners, ...metricsListeners]);
  const lacksClientUrls =
    values.list('listen-client-urls').length > 0 && values.list('advertise-client-urls').length === 0;
  if (lacksClientUrls && !values.isFromFile)
    throw values.error(
      'listen-client-urls',
      'requires --advertise-client-urls, the URLs at which clients reach this member',
    );
  const peerUrls = parseUrls(values, 'initial-advertise-peer-urls', defaultUrl(peerListeners, PEER_URL));
  // If there are both http and https peer listeners, the advertised URL decides which scheme the cluster uses.
  const peerScheme = [...peerUrls, ...peerListeners].find((url) =>
    peerListeners.some(({ scheme }) => scheme === url.scheme),
  )?.scheme;
  const progressMs = values.durationMs('watch-progress-notify-interval') ?? 0;
  const jwtTtlMs = parseJwtTtlMs(values);
  const tokenTtlMs = jwtTtlMs ?? (values.integer('auth-token-ttl') ?? 0) * 1_000;
  return {
    name,
    directory: values.text('data-dir') ?? `${name}.etcd`,
    clientListeners,
    peerListeners,
    metricsListeners,
    clientUrls: parseUrls(values, 'advertise-client-urls', defaultUrl(grpcListeners, CLIENT_URL)),
    peerUrls,
    peerScheme: peerScheme ?? 'http',
    allowedHosts: parseHostWhitelist(values),
    servesGateway: values.boolean('enable-grpc-gateway') ?? true,
    member: {
      quotaBytes: parseQuota(values),
      // 0 is etcd's default, and config files often spell it out, so it does not turn the check off.
      hashCheckIntervalMs: Math.max(0, values.durationMs('corrupt-check-time') ?? 0) || undefined,
      reads,
      timing,
      requestLimits: {
        ...leaseLimitOf(timing),
        requestBytesMax:
          parseLimit(values, 'max-request-bytes', REQUEST_BYTES_MAX) ?? DEFAULT_REQUEST_LIMITS.requestBytesMax,
        txnOperationsMax:
          parseLimit(values, 'max-txn-ops', TXN_OPERATIONS_MAX) ?? DEFAULT_REQUEST_LIMITS.txnOperationsMax,
      },
      keepHistory: parseRetention(values),
      tokenTtlMs: tokenTtlMs === 0 ? undefined : Math.min(tokenTtlMs, TIMER_MS_MAX),
      hasFixedTokenTtl: jwtTtlMs !== null,
      watchProgressIntervalMs:
        progressMs <= 0 ? undefined : Math.min(Math.max(Math.ceil(progressMs), WATCH_PROGRESS_MS_MIN), TIMER_MS_MAX),
    },
  };
}

/** As in etcd, a member that listens on all interfaces advertises this machine's address by default. */
function defaultUrl([first]: readonly Url[], localUrl: string): string {
  const host = first !== undefined && isWildcard(first.host) ? advertisedHosts(first.host)[0] : undefined;
  return first === undefined || host === undefined ? localUrl : formatUrl({ ...first, host });
}

function checkApart(listeners: readonly Url[]): void {
  for (const [index, url] of listeners.entries()) {
    const other = listeners.slice(0, index).find((earlier) => overlap(earlier, url));
    if (other !== undefined)
      throw new EtcdConfigError(
        `cannot listen at both ${formatUrl(other)} and ${formatUrl(url)}: give each listen URL its own address or port`,
      );
  }
}

function refuseUnsupported(values: FlagValues): void {
  if ((values.text('proxy') ?? 'off') !== 'off')
    throw values.error('proxy', "is not supported: etcd's v2 proxy was removed in 3.6. Give clients the members' URLs");
}

/** All gates are ignored, so their names are not checked: each release of etcd has new ones. */
function checkFeatureGates(values: FlagValues): void {
  for (const gate of values.list('feature-gates')) {
    const [name = '', value = ''] = gate.split('=').map((part) => part.trim());
    if (name === '' || parseGoBoolean(value) === null)
      throw values.error('feature-gates', `must list NAME=true or NAME=false: got '${gate}'`);
  }
}

function parseHostWhitelist(values: FlagValues): readonly string[] | null {
  const hosts = values.list('host-whitelist');
  const problem = allowedHostsProblem(hosts);
  if (problem !== null) throw values.error('host-whitelist', problem);
  return hosts.length === 0 ? null : hosts;
}

function parseLimit(values: FlagValues, flag: FlagName, max: number): number | undefined {
  const given = values.integer(flag) ?? 0;
  if (given > max)
    values.warnings.push(`${values.sourceOf(flag)} is ${given}, but Coterie supports at most ${max}, and uses that`);
  return given === 0 ? undefined : Math.min(given, max);
}

/** 0 selects the default, and a negative number turns the quota off. */
function parseQuota(values: FlagValues): number | undefined {
  const bytes = values.integer('quota-backend-bytes') || QUOTA_BYTES;
  return bytes < 0 ? undefined : Math.min(bytes, Number.MAX_SAFE_INTEGER);
}

/** A plain number counts hours in periodic mode, and revisions in revision mode. As in etcd, the default of 0 turns compaction off. */
function parseRetention(values: FlagValues): RetentionPolicy {
  const mode = values.oneOf('auto-compaction-mode', ['periodic', 'revision']) ?? 'periodic';
  const text = values.text('auto-compaction-retention') ?? '0';
  const isNumber = /^\+?\d+$/.test(text);
  if (isNumber && mode === 'revision') return Number(text) === 0 ? 'all' : { revisions: Number(text) };
  const durationMs = parseGoDuration(isNumber ? `${text}h` : text);
  if (durationMs === null || durationMs < 0) {
    const expected = mode === 'revision' ? 'a number of revisions' : 'a number of hours, or a duration such as 30m';
    throw values.error('auto-compaction-retention', `must be ${expected}: got '${text}'`);
  }
  if (durationMs === 0) return 'all';
  if (mode === 'periodic') return { seconds: durationMs / 1_000 };
  const revisions = Math.max(1, Math.round(durationMs * 1e6));
  values.warnings.push(
    `in revision mode, a retention of ${text} keeps ${revisions} revisions, as in etcd: did you mean --auto-compaction-mode periodic?`,
  );
  return { revisions };
}
