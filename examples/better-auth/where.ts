/** Evaluates Better Auth's conditions and sort order on rows. */
import type { CleanedWhere } from 'better-auth/adapters';

/** Better Auth turns dates, arrays and JSON into strings before they reach the adapter. */
export type Value = string | number | boolean | null;
export type Row = Readonly<Record<string, Value>>;
export type Where = readonly CleanedWhere[];

export function condition(field: string, operator: CleanedWhere['operator'], value: unknown): CleanedWhere {
  return { field, operator, value: value as CleanedWhere['value'], connector: 'AND', mode: 'sensitive' };
}

/** As in Better Auth's SQL adapters, every AND condition must hold, and one of the OR conditions if there are any. */
export function matches(row: Row, where: Where): boolean {
  const required = where.filter(({ connector }) => connector !== 'OR');
  const alternatives = where.filter(({ connector }) => connector === 'OR');
  const isMet = (one: CleanedWhere): boolean => holds(row, one);
  return required.every(isMet) && (alternatives.length === 0 || alternatives.some(isMet));
}

function holds(row: Row, { field, operator, value, mode }: CleanedWhere): boolean {
  const fold = (text: unknown): unknown =>
    mode === 'insensitive' && typeof text === 'string' ? text.toLowerCase() : text;
  const actual = fold(row[field] ?? null);
  const expected = fold(value);
  const isListed = (): boolean => [value].flat().some((element) => fold(element) === actual);
  const areStrings = typeof actual === 'string' && typeof expected === 'string';
  switch (operator) {
    case 'eq':
      return actual === expected;
    case 'ne':
      return actual !== expected;
    case 'in':
      return isListed();
    case 'not_in':
      return !isListed();
    case 'lt':
      return compare(actual, expected) < 0;
    case 'lte':
      return compare(actual, expected) <= 0;
    case 'gt':
      return compare(actual, expected) > 0;
    case 'gte':
      return compare(actual, expected) >= 0;
    case 'contains':
      return areStrings && actual.includes(expected);
    case 'starts_with':
      return areStrings && actual.startsWith(expected);
    case 'ends_with':
      return areStrings && actual.endsWith(expected);
    default:
      throw new Error(`the Coterie adapter does not know the operator "${operator}"`);
  }
}

/** Returns NaN, which fails every comparison, for null and for values of different types. */
function compare(a: unknown, b: unknown): number {
  if (a === null || b === null || a === undefined || b === undefined || typeof a !== typeof b) return Number.NaN;
  if (a === b) return 0;
  return a < b ? -1 : 1;
}

/** Null sorts first, and strings by their code units. */
export function sortRows(rows: readonly Row[], field: string, direction: 'asc' | 'desc'): Row[] {
  const ascending = rows.toSorted((first, second) => {
    const [a, b] = [first[field] ?? null, second[field] ?? null];
    return a === null || b === null ? Number(a !== null) - Number(b !== null) : compare(a, b);
  });
  return direction === 'asc' ? ascending : ascending.reverse();
}
