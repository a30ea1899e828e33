import { type ParseArgsOptionsConfig, parseArgs } from 'node:util';

const COMMON = { quick: { type: 'boolean', default: false } } as const;

interface CommandLine<Options> {
  /** The help text after `npm run bench --`. */
  readonly usage: string;
  /** Flags that `--quick` implies. Those that follow it on the command line override them. */
  readonly quick?: string;
  readonly options: Options;
}

/** Parses a benchmark's flags, and `--quick`. Exits after `--help` or a wrong flag. */
export function parseFlags<const Options extends ParseArgsOptionsConfig>({
  usage,
  quick,
  options,
}: CommandLine<Options>): ReturnType<typeof parseArgs<{ options: Options & typeof COMMON }>>['values'] {
  const implied = quick?.split(' ') ?? [];
  const args = process.argv.slice(2).flatMap((word) => (word === '--quick' ? [word, ...implied] : word));
  const help = `usage: npm run bench -- ${usage}\n\n--quick only checks that a benchmark works: its figures mean nothing.`;
  if (args.includes('--help')) {
    console.log(help);
    process.exit(0);
  }
  try {
    return parseArgs({ args, options: { ...options, ...COMMON } }).values;
  } catch (error) {
    return usageError(`${error instanceof Error ? error.message : error}\n\n${help}`);
  }
}

export function usageError(message: string): never {
  console.error(message);
  process.exit(2);
}

/** Parses the value of a numeric command-line flag. */
export function positiveInteger(flag: string, text: string): number {
  if (!/^[1-9]\d*$/.test(text)) usageError(`${flag} must be a positive integer (got "${text}")`);
  return Number(text);
}

export function positiveNumber(flag: string, text: string): number {
  const number = Number(text);
  if (!Number.isFinite(number) || number <= 0) usageError(`${flag} must be a positive number (got "${text}")`);
  return number;
}

/** Parses a comma-separated list of choices. An absent flag selects all. */
export function someOf(flag: string, text: string | undefined, choices: readonly string[]): readonly string[] {
  const chosen = text?.split(',') ?? choices;
  const unknown = chosen.find((choice) => !choices.includes(choice));
  if (unknown !== undefined) usageError(`${flag} takes some of ${choices.join(', ')} (got "${unknown}")`);
  return chosen;
}
