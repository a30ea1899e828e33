/** Encodes text as UTF-8. */
export const bytes = (value: string): Uint8Array => new TextEncoder().encode(value);

export const text = (value: Uint8Array): string => new TextDecoder().decode(value);

export const hex = (value: Uint8Array): string => Buffer.from(value).toString('hex');

export const numbersBelow = (length: number): number[] => Array.from({ length }, (_, index) => index);

/** Returns a promise that never settles. */
export const forever = (): Promise<never> => new Promise(() => {});
