/**
 * What the page may ask of the solution that `coterie studio --solution` runs. Calls carry states and events, and never
 * a command. The server keeps no run: the page has the trace, with every node's state at every step.
 */
import type { NodeId } from '../../kernel/address.ts';
import type { SentMessage } from '../../kernel/node.ts';
import type { TraceStep } from '../../kernel/traces/trace.ts';
import type { SearchOptions } from '../../lab/course/cluster.ts';
import type { LocatedFailure } from '../../lab/course/explanation.ts';
import type { TracedEvent } from '../../lab/course/traced-history.ts';
import type { NodeState } from '../../runtimes/check/process/node-state.ts';

/** The path to which the page posts a `SolutionCall`, encoded with `toJson`. */
export const SOLUTION_PATH = 'solution';
/** The query parameter of the page's URL that has the bearer token for `SOLUTION_PATH`. */
export const TOKEN_PARAMETER = 'token';

export type SolutionCall =
  | { readonly type: 'open' }
  | { readonly type: 'execute'; readonly version: string; readonly request: ExecuteRequest }
  | { readonly type: 'search'; readonly version: string; readonly request: SearchRequest };

/** The response to `open`. */
export interface SolutionInfo {
  /** A hash of `files`. A call with another version is refused, so that the page never shows other code than runs. */
  readonly version: string;
  readonly files: readonly { readonly name: string; readonly text: string }[];
  readonly roles: ReadonlyMap<NodeId, string>;
  /** A warning if the solution no longer produces the trace, or null. */
  readonly warning: string | null;
}

export interface Solution extends SolutionInfo {
  execute(request: ExecuteRequest): Promise<ExecuteResponse>;
  search(request: SearchRequest): Promise<SearchResponse>;
}

export interface ExecuteRequest {
  /** The steps of one event at one node, without their effects. */
  readonly steps: readonly TraceStep[];
  /** The recorded fields of that node's process. Empty if the node is down. */
  readonly fields: unknown;
  /** The history so far, and the number of steps that it covers. */
  readonly before: { readonly events: readonly TracedEvent[]; readonly steps: number };
}

export interface ExecuteResponse {
  /** The steps with their effects and state updates. */
  readonly steps: readonly TraceStep[];
  readonly failure: LocatedFailure | null;
}

export interface SearchRequest {
  /** The nodes, with recorded fields in place of their processes. */
  readonly nodes: ReadonlyMap<NodeId, RecordedNode>;
  readonly inFlight: readonly SentMessage[];
  readonly events: readonly TracedEvent[];
  readonly options: Omit<SearchOptions, 'delivers'>;
  /** The links on which messages may arrive, or null for all. */
  readonly links: readonly (readonly [from: NodeId, to: NodeId])[] | null;
  /** The seed of the random walks. */
  readonly seed: number;
}

export interface RecordedNode extends Pick<NodeState, 'up' | 'timers' | 'local' | 'records'> {
  readonly fields: unknown;
}

export interface SearchResponse {
  readonly states: number;
  /** The steps that lead to a violation, or null. The steps of one event have the same time. */
  readonly steps: readonly TraceStep[] | null;
}
