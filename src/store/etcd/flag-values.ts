import { EtcdConfigError } from './errors.ts';
import { FLAG_NAMES, type FlagName, type FlagType, typeOf } from './flags.ts';
import { parseGoBoolean, parseGoDuration, parseGoInteger } from './go-values.ts';

const EXPECTED: Readonly<Record<FlagType, { readonly form: string; readonly accepts: (text: string) => boolean }>> = {
  string: { form: 'text', accepts: () => true },
  list: { form: 'a list', accepts: () => true },
  boolean: { form: 'true or false', accepts: (text) => parseGoBoolean(text) !== null },
  integer: { form: 'an integer', accepts: (text) => parseGoInteger(text) !== null },
  unsigned: { form: 'an integer of at least 0', accepts: (text) => (parseGoInteger(text) ?? -1) >= 0 },
  duration: { form: 'a duration with a unit, such as 5s or 1h30m', accepts: (text) => parseGoDuration(text) !== null },
};

interface FlagValue {
  readonly text: string;
  /** The spelling that was used, which may be an older one. */
  readonly spelling: string;
  /** How messages refer to the value: `--flag`, `$VARIABLE`, or a field of the config file. */
  readonly source: string;
}

/** The values of etcd's flags, from whichever source. Each has been checked against the flag's type. */
export class FlagValues {
  /** Problems that do not prevent a start, for the log. */
  readonly warnings: string[] = [];
  readonly isFromFile: boolean;
  readonly #values = new Map<FlagName, FlagValue>();
  readonly #obsolete = new Set<string>();

  constructor({ isFromFile }: { readonly isFromFile: boolean }) {
    this.isFromFile = isFromFile;
  }

  /** Sets a flag. As in Go, a repeated flag takes its last value. */
  set(name: FlagName, value: FlagValue): void {
    const { text, spelling, source } = value;
    const { form, accepts } = EXPECTED[typeOf(name)];
    if (!accepts(text)) throw new EtcdConfigError(`${source} must be ${form}: got '${text}'`);
    const before = this.#values.get(name);
    if (before !== undefined && before.spelling !== spelling)
      throw new EtcdConfigError(`${before.source} and ${source} are the same setting: use only --${name}`);
    this.#values.set(name, value);
  }

  /** Notes a setting that has no `FlagName` and is ignored. */
  addObsolete(spelling: string): void {
    this.#obsolete.add(spelling);
  }

  /** The flags that were given and have no effect, as they were spelled. */
  get ignored(): string[] {
    const given = [...this.#values].filter(([name]) => FLAG_NAMES.ignored.includes(name));
    return [...given.map(([, { spelling }]) => spelling), ...this.#obsolete];
  }

  sourceOf(name: FlagName): string {
    return this.#values.get(name)?.source ?? `--${name}`;
  }

  /** Returns undefined for an empty value too, which in etcd means that the flag is not set. */
  text(name: FlagName): string | undefined {
    return this.#values.get(name)?.text || undefined;
  }

  list(name: FlagName): string[] {
    const items = (this.text(name) ?? '').split(',').map((item) => item.trim());
    return [...new Set(items)].filter((item) => item !== '');
  }

  boolean(name: FlagName): boolean | undefined {
    return parseGoBoolean(this.text(name) ?? '') ?? undefined;
  }

  integer(name: FlagName): number | undefined {
    return parseGoInteger(this.text(name) ?? '') ?? undefined;
  }

  durationMs(name: FlagName): number | undefined {
    return parseGoDuration(this.text(name) ?? '') ?? undefined;
  }

  oneOf<const Choice extends string>(name: FlagName, choices: readonly Choice[]): Choice | undefined {
    const given = this.text(name);
    const choice = choices.find((candidate) => candidate === given);
    if (given === undefined || choice !== undefined) return choice;
    throw this.error(name, `must be ${choices.join(' or ')}: got '${given}'`);
  }

  /** Returns an error whose message starts with the flag, variable or field that set `name`. */
  error(name: FlagName, problem: string): EtcdConfigError {
    return new EtcdConfigError(`${this.sourceOf(name)} ${problem}`);
  }
}
