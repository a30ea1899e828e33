/**
 * In a sharded store, a client picks its session id at random from [2^51, 2^52) instead of asking the core (the
 * original Paxos group) to open a session. Each shard deduplicates the commands of such a session from its own records.
 *
 * A command that was first sent in a session opened by the core must be retried in that session, because only the core
 * knows whether the command was executed before the store was sharded. If it was not, the core replies `moved`, and
 * only then does the client resend the command with a random session id.
 */
export const RANDOM_SESSION_MIN: number = 2 ** 51;
