/** Collects the results of a run, and prints its failures, what it skipped and its counts. */
import { type Cost, describeCosts } from './durations.ts';
import type { Result } from './reporter.ts';

const MARKS = { pass: '✔', fail: '✖', skipped: '﹣' };
const OUTPUT_CHARACTERS_MAX = 20_000;

export class Summary {
  readonly costs: Map<string, Cost> = new Map();
  /** For each file, those that ran before it in its process. */
  readonly earlierFiles: Map<string, readonly string[]> = new Map();
  readonly results: (Result & { readonly file: string })[] = [];
  /** The end of what each file has printed. It is shown only if the file fails. */
  readonly #outputs = new Map<string, string>();
  readonly #isVerbose: boolean;

  constructor(isVerbose: boolean) {
    this.#isVerbose = isVerbose;
  }

  addResult(file: string, result: Result): void {
    this.results.push({ ...result, file });
    if (this.#isVerbose || result.outcome === 'fail') console.log(`${MARKS[result.outcome]} ${result.name} (${file})`);
  }

  /** Fails a file that has ended without reporting a test. A skipped test or suite counts as reported. */
  requireResult(file: string): void {
    if (this.results.some((result) => result.file === file)) return;
    const detail = 'A test file must declare a test. If a test cannot run here, declare it with the option `skip`.';
    this.addResult(file, { outcome: 'fail', name: 'the file reported no test', detail });
  }

  addOutput(file: string, text: string): void {
    if (this.#isVerbose) process.stdout.write(text);
    else this.#outputs.set(file, ((this.#outputs.get(file) ?? '') + text).slice(-OUTPUT_CHARACTERS_MAX));
  }

  hasFailure(files: readonly string[]): boolean {
    return this.results.some(({ file, outcome }) => outcome === 'fail' && files.includes(file));
  }

  print(): void {
    const { pass = [], fail = [], skipped = [] } = Object.groupBy(this.results, ({ outcome }) => outcome);
    console.log(`\n${describeCosts(this.costs)}`);
    if (skipped.length > 0)
      console.log('\nSkipped tests and suites (on Debian, ".ci/run --install-only" installs all tools):');
    for (const [reason, { length }] of Map.groupBy(skipped, ({ detail }) => detail))
      console.log(`${String(length).padStart(5)}  ${reason}`);
    if (fail.length > 0) console.log('\n✖ failing tests:');
    for (const [file, failures] of Map.groupBy(fail, ({ file }) => file)) {
      for (const { name, detail } of failures) console.log(`\n✖ ${file}: ${name}\n${indent(detail)}`);
      const output = this.#outputs.get(file);
      if (output?.trim()) console.log(`\nOutput of ${file}:\n${indent(output)}`);
      const { SEEDS } = process.env;
      const command = `${SEEDS === undefined ? '' : `SEEDS=${SEEDS} `}npm test --`;
      console.log(`\nRun it alone: ${command} ${file}`);
      const earlier = this.earlierFiles.get(file) ?? [];
      if (earlier.length > 0) console.log(`If it passes alone: ${command} ${earlier.join(' ')} ${file}`);
    }
    console.log();
    for (const [name, { length }] of Object.entries({ tests: this.results, pass, fail, skipped }))
      console.log(`ℹ ${name} ${length}`);
    console.log(`ℹ duration_ms ${Math.round(performance.now())}`);
  }
}

function indent(text: string): string {
  return text.trimEnd().replace(/^(?=.)/gm, '  ');
}
