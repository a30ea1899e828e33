/** Loads a catalogue entry at the size that its name gives, for the CLI and for the browser. */
import { SUBJECT } from '../protocols/entry.ts';
import { SIZE_MAX, type Size, type SizeLimit, splitSize } from '../protocols/sizing.ts';
import type { Exports, Loader } from './loader.ts';

type Load = Loader['module'];

/** Matches a name of the catalogue with any text after `@`, unless it is the path of a module. */
const MALFORMED_SIZE = /^[a-z][a-z/-]*@(?!.*\.[cm]?[jt]s$)/;

/** Thrown if a subject cannot have the size that it names. */
export class SizeError extends RangeError {}

/** Returns how an entry or variant can be resized. `name` has no size. */
export async function sizeOf(name: string, load: Load): Promise<Size> {
  const [, entry, file = 'index'] = SUBJECT.exec(name) ?? [];
  // A test checks that every entry has this export.
  const { size } = (await load(`${entry}/size`)) as { readonly size: Size };
  if (file === 'index' || size.type === 'fixed') return size;
  const variant = (await load(name)) as { readonly size?: Size };
  return variant.size ?? { type: 'fixed', because: `it shows one particular instance; ${entry} itself can be resized` };
}

/** Returns how a catalogue entry restricts the model checker's instance, or null if it does not. */
export async function restrictionsOf(subject: string, load: Load): Promise<string | null> {
  const { name, count } = splitSize(subject);
  const size = await sizeOf(name, load);
  if (size.type === 'fixed') return null;
  return (count === null ? size.defaultRestrictions : size.at(count).restrictions) ?? null;
}

/** Loads a subject, which may name a size. `load` gets only names without one. Throws `SizeError`. */
export async function loadSized(subject: string, load: Load): Promise<Exports> {
  const { name, count } = splitSize(subject);
  if (count === null && MALFORMED_SIZE.test(subject)) {
    throw new SizeError(`the size after @ must be a positive integer (got '${subject}')`);
  }
  const module = await load(name);
  if (count === null) return module;
  const size = await sizeOf(name, load);
  if (size.type === 'fixed') throw new SizeError(`${name} has a fixed size, because ${size.because}`);
  const { counts, min, max = SIZE_MAX } = size;
  const refuse = (bound: string, { count: limit, because }: SizeLimit): never => {
    throw new SizeError(
      `the number of ${counts} in ${name} must be ${bound} ${limit} (got ${count}), because ${because}`,
    );
  };
  if (count < min.count) refuse('at least', min);
  if (count > max.count) refuse('at most', max);
  return { ...module, larger: undefined, ...size.at(count) };
}
