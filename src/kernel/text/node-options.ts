/** Splits the value of `NODE_OPTIONS` into words. */
export function splitNodeOptions(nodeOptions: string): string[] {
  return (nodeOptions.match(/(?:[^\s"]|"[^"]*")+/g) ?? []).map((word) => word.replaceAll('"', ''));
}
