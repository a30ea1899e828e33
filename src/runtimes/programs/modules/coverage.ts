/**
 * Keeps code coverage accurate. V8 reports offsets in the rewritten code, which tools would apply to the original file.
 * So the rewritten code gets a URL that tools skip, with `FILE:` in capitals. At exit, its entries in the
 * `NODE_V8_COVERAGE` files are corrected to the real URL and offsets. Vitest queries V8 directly, and so does not count
 * simulated programs.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { isAbsolute, join } from 'node:path';
import realProcess from 'node:process';
import { pathToFileURL } from 'node:url';
import { takeCoverage } from 'node:v8';
import { threadId } from 'node:worker_threads';

interface ScriptCoverage {
  url: string;
  functions: { ranges: { startOffset: number; endOffset: number }[] }[];
}

const DIRECTORY = realProcess.env['NODE_V8_COVERAGE'];
const offsetMaps = new Map<string, (offset: number) => number>();

/** Returns the URL under which to compile a rewritten file, or null if no coverage is being measured. */
export function coverageUrl(location: string, originalOffset: (offset: number) => number): string | null {
  if (!DIRECTORY && !Reflect.get(globalThis, '__vitest_worker__')?.config?.coverage?.enabled) return null;
  const url = (isAbsolute(location) ? pathToFileURL(location).href : location).replace(/^file:/, 'FILE:');
  if (!url.startsWith('FILE:')) return null;
  if (DIRECTORY && offsetMaps.size === 0) realProcess.once('exit', () => correctFiles(DIRECTORY));
  offsetMaps.set(url, originalOffset);
  return url;
}

function correctFiles(directory: string): void {
  takeCoverage();
  for (const name of readdirSync(directory)) {
    if (!name.startsWith(`coverage-${realProcess.pid}-`) || !name.endsWith(`-${threadId}.json`)) continue;
    const report: { result: ScriptCoverage[] } = JSON.parse(readFileSync(join(directory, name), 'utf8'));
    for (const script of report.result) correctScript(script);
    writeFileSync(join(directory, name), JSON.stringify(report));
  }
}

function correctScript(script: ScriptCoverage): void {
  const originalOffset = offsetMaps.get(script.url);
  if (originalOffset === undefined) return;
  script.url = new URL(script.url).href;
  for (const range of script.functions.flatMap(({ ranges }) => ranges)) {
    range.startOffset = originalOffset(range.startOffset);
    range.endOffset = originalOffset(range.endOffset);
  }
  // Drop the generated functions: the header's getters, which now have length 0, and all wrappers around the whole file
  // but the innermost.
  const lengths = script.functions.map(({ ranges: [range] }) => (range ? range.endOffset - range.startOffset : 0));
  const innermost = lengths.lastIndexOf(originalOffset(Number.POSITIVE_INFINITY));
  script.functions = script.functions.filter((_, index) => index >= innermost && lengths[index] !== 0);
}
