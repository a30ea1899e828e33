/**
 * The entry point `coterie`. `open(path)` runs a store inside this process, and `connect(endpoints)` connects to a
 * cluster. Both return a `Store`.
 */
import '../../bin/check-node.cjs';

export { CertificateError, type TlsOptions } from '../runtimes/host/tls/certificates.ts';
export type { LastRun } from '../store/api/calls/cron-state.ts';
export type { FailedJob } from '../store/api/calls/job-record.ts';
export type { QueueStatus } from '../store/api/calls/queue-stats.ts';
export type { StoreErrorCode } from '../store/api/command_pb.ts';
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
} from '../store/api/kv_pb.ts';
export type {
  CertificateExpiry,
  ContinuousBackupStatus,
  DiskStatus,
  MemberDescription,
  MemberStatus,
  RetentionPolicy,
} from '../store/api/member-status.ts';
export type { SecurityOptions } from '../store/api/security/options.ts';
export type { ContinuousBackupOptions } from '../store/backup/target.ts';
export type { BackupOptions, PurgeResult, SavedBackup, StoreStatus } from '../store/client/backends/backend.ts';
export type { ConnectOptions } from '../store/client/connection.ts';
export type { Bytes } from '../store/client/kv/bytes.ts';
export type { Change, WatchOptions, WatchProgress, WatchProgressOptions } from '../store/client/kv/change.ts';
export type { Clock } from '../store/client/kv/clock.ts';
export type { ConditionResult, DeleteOptions, PutOptions } from '../store/client/kv/conditional-writes.ts';
export type { SchemaIssue } from '../store/client/kv/errors.ts';
export {
  AnswerGoneError,
  ClosedError,
  ConditionFailedError,
  CronError,
  type CronErrorCode,
  DirectoryError,
  type DirectoryErrorCode,
  type ErrorCode,
  IndexError,
  type IndexErrorCode,
  InUseError,
  InvalidArgumentError,
  InvalidValueError,
  JobError,
  type JobErrorCode,
  LeaseLostError,
  MemberError,
  type MemberErrorCode,
  MigrationError,
  NonRetryableError,
  OutOfBoundsError,
  PurgeError,
  RefusedError,
  TooManyWatchesError,
  UnavailableError,
  UnknownOutcomeError,
} from '../store/client/kv/errors.ts';
export { type CoterieError, isCoterieError } from '../store/client/kv/is-coterie-error.ts';
export type { KeyValue } from '../store/client/kv/key-value.ts';
export type { Lease, LeaseOptions } from '../store/client/kv/lease.ts';
export type { RangeOptions } from '../store/client/kv/operations.ts';
export {
  type Comparison,
  compare,
  type DeleteShape,
  op,
  type PutShape,
  type ReadShape,
  type Txn,
} from '../store/client/kv/operations.ts';
export type {
  CallOptions,
  CountOptions,
  GetOptions,
  IncrementOptions,
  ReadOptions,
} from '../store/client/kv/options/call-options.ts';
export type { DeleteResult, OperationResult, PutResult, TxnResult } from '../store/client/kv/results.ts';
export type { DeleteSelection, Selection } from '../store/client/kv/selection.ts';
export type { Transaction, TransactionRangeOptions, TransactOptions } from '../store/client/kv/transact/transaction.ts';
export type { TxnBuilder } from '../store/client/kv/txn-builder.ts';
export { open } from '../store/embedded/open.ts';
export type { OpenConsoleOptions } from '../store/embedded/options/console-option.ts';
export type { OpenOptions } from '../store/embedded/options/open-options.ts';
export { connect } from '../store/facade/connect.ts';
export type { Namespace, Store } from '../store/facade/store.ts';
export type { BulkFilterOptions, BulkOptions, BulkWriter } from '../store/recipes/collection/bulk-types.ts';
export type {
  Collection,
  CollectionInTransaction,
  ConditionOptions,
  Entry,
  EntryChange,
  EntryPutOptions,
  InvalidEntryOptions,
  UpdateOptions,
} from '../store/recipes/collection/collection.ts';
export type {
  AnyIndexDefinition,
  CollectionIndex,
  CollectionOptions,
  FieldPath,
  IndexBuildOptions,
  IndexDefinition,
  IndexLookup,
  IndexProblem,
  IndexQuery,
  IndexReader,
} from '../store/recipes/collection/indexes/types.ts';
export type { MigrateOptions, MigrationProblem } from '../store/recipes/collection/migration.ts';
export type {
  EntryCountOptions,
  FilterOptions,
  Page,
  PageOptions,
} from '../store/recipes/collection/queries.ts';
export type { Bounds } from '../store/recipes/collection/query-range.ts';
export type { CronOptions, Run } from '../store/recipes/cron/cron.ts';
export type { CronStatus, TriggerOptions } from '../store/recipes/cron/cron-admin.ts';
export type { SkippedRuns } from '../store/recipes/cron/skipped-runs.ts';
export type { ListOptions } from '../store/recipes/listing.ts';
export type {
  ElectOptions,
  Held,
  HoldOptions,
  IfAvailable,
  Semaphore,
  Term,
} from '../store/recipes/lock/lock.ts';
export type { JobDetails, JobStatus } from '../store/recipes/queue/admin/job-status.ts';
export type { ResultOptions } from '../store/recipes/queue/producer/job-results.ts';
export type {
  AddOptions,
  DebounceOption,
  DuplicateOption,
  NewJob,
} from '../store/recipes/queue/producer/new-jobs.ts';
export type { QueueInTransaction } from '../store/recipes/queue/producer/queue-in-transaction.ts';
export type {
  GroupOption,
  JobHandler,
  ListJobsOptions,
  Queue,
  QueueOptions,
  SchemaOption,
  WorkOptions,
} from '../store/recipes/queue/queue.ts';
export type { JobState } from '../store/recipes/queue/records/job-keys.ts';
export type { Job } from '../store/recipes/queue/worker/job.ts';
export type { WorkerEvents } from '../store/recipes/queue/worker/job-events.ts';
export type { CloseOptions, Worker } from '../store/recipes/queue/worker/worker.ts';
export type { RateLimit } from '../store/recipes/rate-limiter/permits.ts';
export type { RateLimiter, RateLimitResult } from '../store/recipes/rate-limiter/rate-limiter.ts';
export type { SchemaResult, StandardSchema } from '../store/recipes/standard-schema.ts';
export type {
  Message,
  PossibleGap,
  SubscribeOptions,
  SubscribeProgressOptions,
  Topic,
  TopicInTransaction,
  TopicOptions,
  TopicProgress,
} from '../store/recipes/topic/topic.ts';
