/**
 * The Multi-Paxos classes, extended to accept the arguments of version 0.1. They always run the current protocol,
 * through adapters, because the 0.1 protocol could lose a membership change. See docs/reference/deprecated.md.
 */
export { ChosenValues } from './chosen-values.ts';
export { changed, type OldMembership } from './membership.ts';
export { type OldReplicaArguments, Replica } from './replica.ts';
export type { OldReplicaOutput } from './roles.ts';
export { type OldSessionClientOptions, SessionClient } from './session-client.ts';
export { type OldExecution, type OldLimits, Sessions } from './sessions.ts';
export type { OldStateMachine } from './state-machine.ts';
