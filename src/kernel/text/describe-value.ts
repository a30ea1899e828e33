/** Describes a value for the "got …" part of an error message, without printing the contents of an object. */
export function describe(value: unknown): string {
  if (value === null) return 'null';
  if (Array.isArray(value)) return value.length === 0 ? 'an empty array' : 'an array';
  if (typeof value === 'object') return describeObject(value);
  if (typeof value === 'function') return 'a function';
  if (typeof value === 'string') return `'${value}'`;
  return value === undefined ? 'undefined' : `${typeof value} ${String(value)}`;
}

function describeObject(value: object): string {
  const name: string | undefined = value.constructor?.name;
  return name === undefined || name === 'Object' ? 'an object' : `an instance of ${name}`;
}
