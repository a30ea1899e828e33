import type { TestContext } from 'node:test';

/** Makes this process report Windows, and no environment but `env`, until the test ends. */
export function pretendWindows(t: TestContext, env: NodeJS.ProcessEnv = {}): void {
  const original = { platform: { value: process.platform }, env: { value: process.env } };
  Object.defineProperties(process, { platform: { value: 'win32' }, env: { value: env } });
  t.after(() => Object.defineProperties(process, original));
}
