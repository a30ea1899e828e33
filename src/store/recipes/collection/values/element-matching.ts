/** Matches the elements of an array with those of the schema's output for it, which may be sorted or filtered. */
import { hasToJson, isFields, ownField } from '../json-parts.ts';

/**
 * Returns the position in `input` from which each element of `output` comes, or undefined if that is unknown. It is a
 * guess from the contents, so callers check their result by reading it back.
 */
export function sourcesOf(input: readonly unknown[], output: readonly unknown[]): (number | undefined)[] {
  if (input === output) return [...input.keys()];
  const isSameLength = input.length === output.length;
  const signatureOf = signatures(input[0], output[0]);
  const [given, shown] = [input.map(signatureOf), output.map(signatureOf)];
  const sources = shown.map((signature, at) => (isSameLength && signature === given[at] ? at : undefined));
  if (!sources.includes(undefined)) return sources;

  const unused = (): number[] => [...new Set(input.keys()).difference(new Set(sources))].reverse();
  const bySignature = Map.groupBy(unused(), (at) => given[at]);
  for (const [at, signature] of shown.entries()) sources[at] ??= bySignature.get(signature)?.pop();
  // The schema transformed the unmatched elements. If the lengths are equal, pair them in order.
  const converted = isSameLength ? unused() : [];
  return sources.map((source) => source ?? converted.pop());
}

/**
 * Returns a function that computes an element's signature from the primitive fields that the sample input and output
 * share.
 */
function signatures(input: unknown, output: unknown): (element: unknown) => string {
  const names = Object.keys(isFields(input) ? input : {}).filter((name) => {
    const [given, shown] = [ownField(input, name), ownField(output, name)];
    return typeof given !== 'object' && typeof given === typeof shown;
  });
  return (element) => (isFields(element) ? names.map((name) => textOf(element[name])).join() : textOf(element));
}

function textOf(part: unknown): string {
  const json = hasToJson(part) ? part.toJSON() : part;
  return typeof json === 'object' && json !== null ? '' : String(json);
}
