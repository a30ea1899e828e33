import { parseArgs } from 'node:util';
import { splitNodeOptions } from '../../../kernel/text/node-options.ts';
import { warnProcessOnce } from '../io/real-call.ts';

const PRELOADS = { require: { type: 'string', short: 'r' }, import: { type: 'string' } } as const;

/** Returns the modules that a program's `NODE_OPTIONS` preloads, and warns of its other flags. */
export function preloadsIn(nodeOptions = ''): Record<keyof typeof PRELOADS, string[]> {
  const args = splitNodeOptions(nodeOptions);
  const preloads: ReturnType<typeof preloadsIn> = { require: [], import: [] };
  for (const token of parseArgs({ args, options: PRELOADS, strict: false, tokens: true }).tokens) {
    if (token.kind !== 'option') continue;
    const { name, rawName, value } = token;
    if ((name === 'require' || name === 'import') && value !== undefined) preloads[name].push(value);
    else
      warnProcessOnce(
        `a simulated program ignores ${rawName} in its NODE_OPTIONS: pass the flag to the test's own process`,
      );
  }
  return preloads;
}
