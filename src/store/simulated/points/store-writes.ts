/** Makes the writes of a store client fault points, whichever call, recipe or transaction has made them. */
import type { Backend } from '../../client/backends/backend.ts';
import { UnknownOutcomeError } from '../../client/kv/errors.ts';
import { isIdempotent, isReadOnly } from '../../machine/validate.ts';
import { contentOfRequest } from '../report/store-content.ts';
import type { MachineTracker } from './calls.ts';

/**
 * A client repeats a write until its timeout, and the store applies it once. So a program notices a lost write or a
 * lost reply only as an `UnknownOutcomeError` after that time, and cannot distinguish the two.
 * @param timeoutMs  null if neither can be lost
 */
export function trackWrites(backend: Backend, tracker: MachineTracker | null, timeoutMs: number | null): Backend {
  if (tracker === null) return backend;
  let isCrashing = false;
  const untilCrash = (): Promise<never> => new Promise(() => {});
  const timeOut = async (): Promise<never> => {
    await new Promise<void>((resolve) => backend.clock.after(timeoutMs ?? 0, resolve));
    throw new UnknownOutcomeError();
  };

  const write: Backend['call'] = async (request, signal) => {
    if (isCrashing) return untilCrash();
    const tracked = tracker.track(() => ({ text: contentOfRequest(request).text, to: 'the store', timeoutMs }));
    if (tracked.request === 'lose') return timeOut();
    isCrashing = tracked.request === 'crash';
    if (isCrashing) return untilCrash();
    const response = await backend.call(request, signal);
    const outcome = tracked.onReply();
    if (outcome === 'deliver') return response;
    return outcome === 'crash' ? untilCrash() : timeOut();
  };
  const call: Backend['call'] = (request, signal) => {
    if (isReadOnly(request)) tracker.onRead();
    return isIdempotent(request) ? backend.call(request, signal) : write(request, signal);
  };

  return new Proxy(backend, {
    get(_, key) {
      const value: unknown = key === 'call' ? call : Reflect.get(backend, key);
      return typeof value === 'function' ? value.bind(backend) : value;
    },
  });
}
