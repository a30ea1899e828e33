/**
 * The catalogue has one protocol a file or folder, each a `Process` that reads like its paper, its specification beside
 * it. It imports the kernel only.
 */

export * as requestReply from './deprecated/request-reply-namespace.ts';
export type { About, Checked, Input, Larger, Nodes, TextFile } from './entry.ts';
export * from './multi-paxos/index.ts';
export type { Consequences, Executed, Moment, Outcome, StateMachine } from './state-machine.ts';
