/** The studio's only route that executes a program. Only the page whose address the command printed may call it. */
import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';
import type { IncomingMessage } from 'node:http';
import { fromJson, toJson } from '../../kernel/data/json.ts';
import { isRecord } from '../../kernel/is-object.ts';
import { errorMessage } from '../../kernel/realms.ts';
import type { Trace } from '../../kernel/traces/trace.ts';
import { LabError } from '../../lab/course/lab.ts';
import { checkOrigin } from '../../store/api/security/host-check.ts';
import type { SolutionCall } from '../../studio/lab/solution.ts';
import type { ServedSolution } from './served-solution.ts';

const BODY_BYTES_MAX = 64 * 1024 * 1024;

export interface StudioResponse {
  readonly status: number;
  readonly body: string;
  readonly type?: string | undefined;
}

export class SolutionRoute {
  /** Bearer token. It keeps out other users of this machine, who can reach the port and send any header. */
  readonly token: string = randomBytes(16).toString('hex');
  readonly #solution: ServedSolution;

  constructor(solution: ServedSolution) {
    this.#solution = solution;
  }

  get trace(): Trace {
    return this.#solution.trace;
  }

  /** Answers a POST request whose `Host` has been checked. */
  async respond(request: IncomingMessage): Promise<StudioResponse> {
    const { origin, host, authorization = '' } = request.headers;
    const refusal = origin === undefined ? 'a call must have an Origin header\n' : checkOrigin(origin, host, false);
    if (refusal !== null) return { status: 403, body: refusal };
    if (!timingSafeEqual(digest(authorization), digest(`Bearer ${this.token}`)))
      return { status: 403, body: "This page has an old or wrong token: open the address that 'studio' printed.\n" };
    const chunks: Buffer[] = [];
    let bytes = 0;
    for await (const chunk of request) {
      bytes += chunk.length;
      if (bytes <= BODY_BYTES_MAX) chunks.push(chunk);
    }
    if (bytes > BODY_BYTES_MAX) return { status: 413, body: `a call may have at most ${BODY_BYTES_MAX} bytes\n` };
    let call: unknown;
    try {
      call = fromJson(JSON.parse(Buffer.concat(chunks).toString()));
    } catch (error) {
      return { status: 400, body: `a call must be JSON: ${errorMessage(error)}\n` };
    }
    if (!isRecord(call)) return { status: 400, body: 'a call must be a JSON object\n' };
    try {
      const result = this.#solution.call(call as SolutionCall);
      return { status: 200, body: JSON.stringify(toJson(result)), type: 'application/json' };
    } catch (error) {
      if (error instanceof LabError) return { status: 400, body: `${error.message}\n` };
      throw error;
    }
  }
}

function digest(text: string): Buffer {
  return createHash('sha256').update(text).digest();
}
