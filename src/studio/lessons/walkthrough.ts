/** Executes the run that a lesson's walkthrough scripts. */
import type { Trace } from '../../kernel/traces/trace.ts';
import type { WalkthroughPage } from '../../protocols/entry.ts';
import { startRun } from '../open.ts';
import type { ProtocolModule } from '../runs/system.ts';

export interface WalkthroughRun {
  readonly trace: Trace;
  /** For each page, the position in the trace after the page's events. */
  readonly positions: readonly number[];
}

/** Throws if a page names an event that cannot happen at that point. */
export function runWalkthrough(
  name: string,
  module: ProtocolModule,
  pages: readonly WalkthroughPage[],
): WalkthroughRun {
  const run = startRun(name, module);
  const positions = pages.map(({ title, events }) => {
    for (const event of events) {
      const choices = run.choices();
      const choice = choices.find(({ type, text }) => type !== 'twice' && matchesPattern(text, event));
      if (choice === undefined)
        throw new Error(
          `the page '${title}' of the lesson ${name} must name an enabled event (got '${event}'). Enabled are:\n${choices.map(({ text }) => text).join('\n')}`,
        );
      run.take(choice);
    }
    return run.at;
  });
  return { trace: run.branch.trace, positions };
}

/** Returns whether a text starts with a pattern, in which `*` stands for any text. */
export function matchesPattern(text: string, pattern: string): boolean {
  const [first = '', ...rest] = pattern.split('*');
  if (!text.startsWith(first)) return false;
  let from = first.length;
  for (const part of rest) {
    const found = text.indexOf(part, from);
    if (found === -1) return false;
    from = found + part.length;
  }
  return true;
}
