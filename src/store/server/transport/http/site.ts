/** The contract between the HTTP transport and the pages that it serves. It knows nothing about sockets. */
import type { Origin } from '../call.ts';

export type { HostCheck } from '../../../api/security/host-check.ts';

export interface HttpRequest {
  readonly method: string;
  readonly url: URL;
  /** The `Host` header, or `:authority` in HTTP/2. */
  readonly host: string | undefined;
  readonly authorization: string | undefined;
  /** Returns a header by its lower-case name. */
  readonly header: (name: string) => string | undefined;
  readonly isSecure: boolean;
  readonly origin: Origin;
  /** Aborts when the client disconnects. */
  readonly signal?: AbortSignal;
  /** The body of a POST, or null if it is larger than the site's limit. */
  readonly body?: Uint8Array | null;
}

export interface HttpResponse {
  readonly status: number;
  readonly body: string | Uint8Array;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Handles a GET or HEAD request. Resolves with null for an unknown path, which becomes a 404. */
export interface Site {
  (request: HttpRequest): Promise<HttpResponse | null>;
  /** The paths that also get POST requests, and the largest body that is kept for them. */
  readonly post?: { readonly accepts: (path: string) => boolean; readonly bodyBytesMax: number };
}
