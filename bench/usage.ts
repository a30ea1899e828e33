/** Runs `check`, which reads a benchmark's arguments. If it throws, prints the reason and the usage, and exits. */
export function orUsage<T>(usage: string, check: () => T): T {
  try {
    return check();
  } catch (error) {
    console.error(`${error instanceof Error ? error.message : error}\n\n${usage}`);
    process.exit(2);
  }
}
