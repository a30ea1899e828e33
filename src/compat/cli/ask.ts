import type { Command } from '../../cli/command.ts';
import { answerQuestion, ask as current } from '../../cli/commands/lab/ask.ts';

/** `ask`, with the flag `--why` and the JSON fields of version 0.1. */
export const ask: Command = {
  ...current,
  flags: {
    ...current.flags,
    why: { help: 'Deprecated: edit the question instead. Also show what weaker assumptions would allow' },
  },
  run: (given, terminal) => {
    if (given.has('json')) return answerQuestion(given, terminal, 'askWithDeprecatedFields');
    return answerQuestion(given, terminal, given.has('why') ? 'askWhy' : 'ask');
  },
};
