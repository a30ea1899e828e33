/**
 * The entry point `coterie`. `open(path)` runs a store inside this process, and `connect(endpoints)` connects to a
 * cluster. Both return a `Store`.
 */
import '../../../bin/check-node.cjs';

export { CertificateError, type TlsOptions } from '../../runtimes/host/tls/certificates.ts';
export type { QueueStatus } from '../api/calls/queue-stats.ts';
export type { StoreErrorCode } from '../api/command_pb.ts';
export type {
  Compare,
  CompareRelation,
  CompareTarget,
  DeleteRequest,
  KeyValue as WireKeyValue,
  Operation,
  PutRequest,
  RangeRequest,
  SortOrder,
  SortTarget,
  TxnRequest,
} from '../api/kv_pb.ts';
export type { CertificateExpiry, MemberDescription, MemberStatus, RetentionPolicy } from '../api/member-status.ts';
export type { SecurityOptions } from '../api/security/options.ts';
export type { StoreStatus } from './backends/backend.ts';
export { type ConnectOptions, connect } from './connect.ts';
export type { OpenConsoleOptions } from './console/open-option.ts';
export type { Bytes } from './kv/bytes.ts';
export type { CallOptions, CountOptions, GetOptions, IncrementOptions, ReadOptions } from './kv/call-options.ts';
export type { Change, WatchOptions } from './kv/change.ts';
export type { Clock } from './kv/clock.ts';
export type { ConditionResult, DeleteOptions, PutOptions } from './kv/conditional-writes.ts';
export type { SchemaIssue } from './kv/errors.ts';
export {
  AnswerGoneError,
  ClosedError,
  CronError,
  type CronErrorCode,
  DirectoryError,
  type DirectoryErrorCode,
  type ErrorCode,
  InUseError,
  InvalidArgumentError,
  InvalidValueError,
  JobError,
  type JobErrorCode,
  LeaseLostError,
  MemberError,
  type MemberErrorCode,
  NonRetryableError,
  RefusedError,
  UnavailableError,
  UnknownOutcomeError,
} from './kv/errors.ts';
export { type CoterieError, isCoterieError } from './kv/is-coterie-error.ts';
export type { KeyValue } from './kv/key-value.ts';
export type { Lease, LeaseOptions } from './kv/lease.ts';
export type { RangeOptions } from './kv/operations.ts';
export {
  type Comparison,
  compare,
  type DeleteShape,
  op,
  type PutShape,
  type ReadShape,
  type Txn,
} from './kv/operations.ts';
export type { DeleteResult, OperationResult, PutResult, TxnResult } from './kv/results.ts';
export type { Selection } from './kv/selection.ts';
export type { Transaction, TransactionRangeOptions } from './kv/transaction.ts';
export type { TxnBuilder } from './kv/txn-builder.ts';
export { type OpenOptions, open } from './open.ts';
export type {
  Collection,
  CollectionInTransaction,
  ConditionOptions,
  Entry,
  EntryChange,
  EntryPutOptions,
  InvalidEntryOptions,
  UpdateOptions,
} from './recipes/collection/collection.ts';
export type { CronOptions, Run } from './recipes/cron/cron.ts';
export type { CronStatus } from './recipes/cron/cron-admin.ts';
export type { LastRun } from './recipes/cron/cron-keys.ts';
export type { SkippedRuns } from './recipes/cron/skipped-runs.ts';
export type { ListOptions } from './recipes/listing.ts';
export type { ElectOptions, Held, HoldOptions, IfAvailable, Semaphore, Term } from './recipes/lock/lock.ts';
export type { Job } from './recipes/queue/held-job.ts';
export type { WorkerEvents } from './recipes/queue/job-events.ts';
export type { JobState } from './recipes/queue/job-keys.ts';
export type { FailedJob } from './recipes/queue/job-record.ts';
export type { ResultOptions } from './recipes/queue/job-results.ts';
export type { JobDetails, JobStatus } from './recipes/queue/job-status.ts';
export type { AddOptions, DuplicateOption, NewJob } from './recipes/queue/new-jobs.ts';
export type { JobHandler, Queue, QueueOptions, WorkOptions } from './recipes/queue/queue.ts';
export type { QueueInTransaction } from './recipes/queue/queue-in-transaction.ts';
export type { CloseOptions, Worker } from './recipes/queue/worker.ts';
export type { RateLimit } from './recipes/rate-limiter/permits.ts';
export type { RateLimiter, RateLimitResult } from './recipes/rate-limiter/rate-limiter.ts';
export type { SchemaResult, StandardSchema } from './recipes/standard-schema.ts';
export type {
  Message,
  PossibleGap,
  SubscribeOptions,
  Topic,
  TopicInTransaction,
  TopicOptions,
} from './recipes/topic/topic.ts';
export type { Store } from './store.ts';
