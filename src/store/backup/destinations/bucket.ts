/**
 * A destination in an S3-compatible bucket. It uses four calls of S3's REST API: PutObject, GetObject, ListObjectsV2 and
 * DeleteObject. It contacts no host but the bucket's.
 *
 * Requests cost money. An uploader makes one PUT for each interval with changes, which is up to 2.6 million in 30 days
 * with the default interval, or one for about every 4 MiB of changes. Each minute it makes two LISTs and a GET, and a PUT
 * if nothing has changed. A full backup takes two PUTs, and one for about every 4 MiB. Pruning takes one DELETE for
 * each object, and a check of the whole backup one GET.
 */
import { getFips, hash } from 'node:crypto';
import { BackupError } from '../error.ts';
import { UPLOAD_EXAMPLE } from '../target.ts';
import { BucketClient, type Timeouts } from './bucket-client.ts';
import { describeRefusal, errorCodeOf, isLocked, isNotImplemented, parseListing } from './bucket-responses.ts';
import type { Destination } from './destination.ts';
import type { HttpResponse } from './http.ts';
import type { BucketSettings } from './settings.ts';
import { uriEncode } from './signature.ts';

/** Name of a permanent object that is created twice, to check that the server supports conditional writes. */
const PROBE = '.conditional-write-check';
const NO_CONDITIONAL_WRITES =
  'its server does not support conditional writes, so one backup could overwrite another. ' +
  'Upgrade the server, or use another bucket or a directory. ' +
  `For a provider that lacks them, such as Backblaze B2, send full backups through a pipe: ${UPLOAD_EXAMPLE}`;

interface BucketRequest {
  readonly method: 'GET' | 'PUT' | 'DELETE';
  /** The part of the request URL after the bucket's URL and a slash. */
  readonly resource: string;
  /** The verb phrase for the error message "cannot … DESTINATION". */
  readonly action: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: Uint8Array;
}

export class BucketDestination implements Destination {
  readonly name: string;
  readonly #settings: BucketSettings;
  readonly #client: BucketClient;
  #hasConditionalWrites = false;

  /** @param timeouts  overrides the default timeouts, for tests */
  constructor(settings: BucketSettings, timeouts?: Timeouts) {
    this.name = settings.name;
    this.#settings = settings;
    this.#client = new BucketClient(settings, timeouts);
  }

  async create(path: string, body: Uint8Array, signal: AbortSignal): Promise<boolean> {
    if (!this.#hasConditionalWrites) {
      const createProbe = (): Promise<boolean> => this.#put(PROBE, Buffer.from('coterie\n'), 'write to', signal);
      if ((await createProbe()) && (await createProbe())) throw this.#error('write to', NO_CONDITIONAL_WRITES);
      this.#hasConditionalWrites = true;
    }
    if (await this.#put(path, body, `write ${path} in`, signal)) return true;
    const existing = await this.read(path, signal);
    return existing !== null && Buffer.compare(existing, body) === 0;
  }

  async read(path: string, signal: AbortSignal): Promise<Uint8Array | null> {
    const action = `read ${path} in`;
    const response = await this.#send({ method: 'GET', resource: this.#encodeKey(path), action }, signal);
    if (response.status === 200) return response.body;
    if (errorCodeOf(response) === 'NoSuchKey') return null;
    throw this.#refusal(action, response);
  }

  async list(folder: string, signal: AbortSignal): Promise<string[]> {
    const action = folder === '' ? 'list' : `list ${folder} in`;
    const prefix = this.#settings.prefix + (folder === '' ? '' : `${folder}/`);
    const firstPage = `?list-type=2&delimiter=%2F&prefix=${uriEncode(prefix)}`;
    const names = new Set<string>();
    for (let resource = firstPage; ;) {
      const response = await this.#send({ method: 'GET', resource, action }, signal);
      const page = parseListing(response, prefix);
      if (page === null) throw this.#refusal(action, response);
      for (const name of page.names) if (name !== PROBE) names.add(name);
      if (page.nextToken === null) return [...names];
      const nextPage = `${firstPage}&continuation-token=${uriEncode(page.nextToken)}`;
      if (nextPage === resource) throw this.#refusal(action, response);
      resource = nextPage;
    }
  }

  async remove(path: string, signal: AbortSignal): Promise<void> {
    const action = `delete ${path} in`;
    const response = await this.#send({ method: 'DELETE', resource: this.#encodeKey(path), action }, signal);
    const isGone = response.status === 204 || response.status === 200 || errorCodeOf(response) === 'NoSuchKey';
    if (!isGone) throw this.#refusal(action, response);
  }

  /** Sends a conditional PUT. Returns false if the server refuses it because the object exists. */
  async #put(path: string, body: Uint8Array, action: string, signal: AbortSignal): Promise<boolean> {
    const headers = {
      'content-type': 'application/octet-stream',
      ...(getFips() === 0 && { 'content-md5': hash('md5', body, 'base64') }), // a bucket with Object Lock requires it
    };
    const response = await this.#send(
      { method: 'PUT', resource: this.#encodeKey(path), action, headers, body },
      signal,
    );
    if (response.status === 200 || response.status === 412) return response.status === 200;
    if (isLocked(response) && (await this.read(path, signal)) !== null) return false;
    throw isNotImplemented(response) ? this.#error(action, NO_CONDITIONAL_WRITES) : this.#refusal(action, response);
  }

  async #send(request: BucketRequest, signal: AbortSignal): Promise<HttpResponse> {
    const { method, resource, action, headers = {}, body } = request;
    const url = new URL(`${this.#settings.url}/${resource}`);
    const outcome = await this.#client.send({ method, url, headers, body }, signal);
    if ('failure' in outcome) throw this.#error(action, outcome.failure);
    return outcome;
  }

  #encodeKey(path: string): string {
    return (this.#settings.prefix + path).split('/').map(uriEncode).join('/');
  }

  #refusal(action: string, response: HttpResponse): BackupError {
    return this.#error(action, describeRefusal(response));
  }

  /** Builds an error without a `cause`, because a cause could contain the request's headers. */
  #error(action: string, why: string): BackupError {
    return new BackupError('backupUnusable', `cannot ${action} ${this.name}: ${why}`);
  }
}
