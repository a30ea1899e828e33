/** Calls functions in a child process, so that the systems which a benchmark compares share no heap and no compiler. */
import assert from 'node:assert/strict';
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';

type Functions<Calls> = { readonly [Name in keyof Calls]: (...args: never[]) => Promise<unknown> };
type Reply = { readonly result: unknown } | { readonly error: unknown };

/** Starts a module that calls `serveParent`. Disposing of it kills the process. */
export class Child<Calls extends Functions<Calls>> implements AsyncDisposable {
  readonly #process: ChildProcess;
  readonly #exited: Promise<Reply>;

  /** @param launcher  a command that executes the rest of its command line, which is Node's */
  constructor(module: string, nodeFlags: readonly string[] = [], launcher: readonly string[] = []) {
    const [execPath, ...execArgv] = [...launcher, process.execPath, ...process.execArgv, ...nodeFlags];
    this.#process = fork(module, { execPath, execArgv, serialization: 'advanced' });
    this.#exited = once(this.#process, 'exit').then(([code, signal]) => ({
      error: new Error(`${module} ended with ${code ?? signal}`),
    }));
  }

  get pid(): number {
    return this.#process.pid ?? assert.fail('the process could not be started');
  }

  /** Makes one call at a time. */
  async call<Name extends keyof Calls & string>(
    name: Name,
    ...args: Parameters<Calls[Name]>
  ): Promise<Awaited<ReturnType<Calls[Name]>>> {
    const replied = once(this.#process, 'message').then(([reply]): Reply => reply);
    this.#process.send([name, args]);
    const reply = await Promise.race([replied, this.#exited]);
    if ('error' in reply) throw reply.error;
    return reply.result as Awaited<ReturnType<Calls[Name]>>;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#process.kill('SIGKILL');
    await this.#exited;
  }
}

export function serveParent<Calls extends Functions<Calls>>(calls: Calls): void {
  process.on('disconnect', () => process.exit());
  process.on('message', ([name, args]: [keyof Calls, never[]]) => {
    calls[name](...args).then(
      (result) => process.send?.({ result }),
      (error) => process.send?.({ error }),
    );
  });
}
