/**
 * History checkers: linearizability, weaker consistency models and transaction isolation, over recorded client
 * operations.
 */
export type { AccessInput } from './consistency/accesses.ts';
export { type ConsistencyLimits, checkCausalConsistency } from './consistency/causal.ts';
export { checkSessionGuarantee, SESSION_GUARANTEES, type SessionGuarantee } from './consistency/guarantees.ts';
export {
  CONSISTENCY_MODELS,
  type ConsistencyModel,
  type ConsistencyResult,
  describeConsistency,
} from './consistency/result.ts';
export { checkSequentialConsistency } from './consistency/sequential.ts';
export { describeOperation, History, HistoryError, type HistoryErrorCode, type Operation } from './history.ts';
export {
  checkIsolation,
  describeIsolation,
  type IsolationLimits,
  type IsolationResult,
} from './isolation/isolation.ts';
export {
  type Anomaly,
  type AnomalyName,
  type CycleName,
  ISOLATION_MODELS,
  type IsolationModel,
  isProscribed,
  type OrderSuffix,
} from './isolation/models.ts';
export { describeTransaction, type MicroOperation, type Transaction } from './isolation/transaction.ts';
export {
  type Counterexample,
  checkLinearizability,
  type LinearizabilityResult,
  type SearchLimits,
  type SearchProgress,
} from './linearizability.ts';
export {
  type CasRegisterInput,
  type CounterInput,
  casRegister,
  counter,
  type KeyValueInput,
  keyValue,
  type LockInput,
  lock,
  type QueueInput,
  queue,
  type RegisterInput,
  register,
  type Value,
} from './models.ts';
export type { Step as OrderStep } from './order/story.ts';
export type { Page } from './picture/page.ts';
export { type Bar, type BarMark, historyPage, type Proof } from './picture/page.ts';
export type { Call } from './read/call.ts';
export {
  type KeyedInput,
  keyed,
  OBJECT_MODELS,
  type ObjectHistory,
  type ObjectModel,
  objectHistory,
  plainOperations,
} from './read/objects.ts';
export { formatHistory, readHistory } from './read/read-history.ts';
export { TRANSACTION_MODELS, type TransactionModel, transactionHistory } from './read/transactions.ts';
export { describeLinearizability } from './report.ts';
export type { SearchResult } from './search.ts';
export { ANY, deterministic, type Effect, ILLEGAL, type SequentialModel, UNKNOWN } from './sequential-model.ts';
