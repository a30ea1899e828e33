/** Marks the store's public error classes. A registered symbol is the same in every realm and copy of the package. */
const BRAND = Symbol.for('coterie.error');

export function brandErrors(...classes: readonly { readonly prototype: Error }[]): void {
  for (const { prototype } of classes) Object.defineProperty(prototype, BRAND, { value: true });
}

export function isBrandedError(value: unknown): value is Error & { readonly code: string } {
  return typeof value === 'object' && value !== null && BRAND in value;
}
