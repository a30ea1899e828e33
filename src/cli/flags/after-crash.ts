import type { Command, Flag } from '../command.ts';

/**
 * The crash-recovery strategies that version 0.1 offered. All now behave as `incarnations`: a server numbers its
 * restarts, and never re-executes a call from before a crash.
 */
const RULES = ['incarnations', 'persisted', 'silence'] as const;

/** Adds the version 0.1 flag that chose a crash-recovery strategy. Its value is validated and then ignored. */
export function withCrashRule(command: Command, name: 'after-crash' | 'request-reply-after-crash'): Command {
  const flag: Flag = { value: 'RULE', help: `Deprecated and ignored: ${RULES.join(', ')} all mean incarnations` };
  return {
    ...command,
    flags: { ...command.flags, [name]: flag },
    run(given, terminal) {
      given.oneOf(name, RULES);
      return command.run(given, terminal);
    },
  };
}
