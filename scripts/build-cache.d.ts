/** Returns a digest of all files that a build reads. */
export function digestOfInputs(): string;
