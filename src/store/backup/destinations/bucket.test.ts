/** Tests against misbehaving mock servers. bucket.long.test.ts uses a real server. */
import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { createServer, type IncomingHttpHeaders, type RequestListener } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { inspect } from 'node:util';
import { listen } from '../../../../test/support/ports.ts';
import { bucketSettings, PATIENT } from './bucket.fixture.ts';
import { BucketDestination } from './bucket.ts';

const { signal } = new AbortController();
const BODY = Buffer.of(1);
const CREDENTIALS = { accessKeyId: 'hunter2-id', secretAccessKey: 'hunter2-secret', sessionToken: 'hunter2-token' };
const IMPATIENT = { responseMs: [10, 20], silenceMs: 30 };

async function bucketOf(t: TestContext, respond: RequestListener, timeouts = PATIENT, changes = {}) {
  const server = createServer(respond);
  const endpoint = `http://127.0.0.1:${await listen(server, 0)}`;
  t.after(() => {
    server.closeAllConnections();
    server.close();
  });
  return new BucketDestination(
    { ...bucketSettings({ to: 's3://shop/a', endpoint, ...CREDENTIALS }), ...changes },
    timeouts,
  );
}

test('no backup object is written to a server that ignores or rejects If-None-Match', async (t) => {
  for (const status of [200, 501]) {
    const paths = new Set();
    const bucket = await bucketOf(t, (request, response) => {
      paths.add(request.url);
      response.writeHead(status).end();
    });
    await assert.rejects(bucket.create('start', BODY, signal), /does not support conditional writes.*B2.*backup - \| /);
    assert.deepEqual([...paths], ['/shop/a/.conditional-write-check']);
  }
});

test('support for conditional writes is probed once, and a write conflict is retried until it resolves', async (t) => {
  const statuses = [200, 412, 409, 200, 409, 412, 200];
  const bucket = await bucketOf(t, (_, response) => response.writeHead(statuses.shift() ?? 500).end());
  assert.equal(await bucket.create('one', BODY, signal), true);
  assert.equal(await bucket.create('two', BODY, signal), false);
  assert.deepEqual(statuses, []);
});

test('a bucket lock that refuses an overwrite counts as a failed precondition, and is not retried', async (t) => {
  const objects = new Map();
  const requests: string[] = [];
  const bucket = await bucketOf(t, async (request, response) => {
    const { method, url = '' } = request;
    const body = await buffer(request);
    const refuse = (status, code) => void response.writeHead(status).end(`<Error><Code>${code}</Code></Error>`);
    requests.push(method);
    if (method === 'GET') return objects.has(url) ? void response.end(objects.get(url)) : refuse(404, 'NoSuchKey');
    if (objects.has(url) || url.endsWith('absent')) return refuse(409, 'ObjectLockedByBucketPolicy');
    objects.set(url, body);
    response.end();
  });
  assert.equal(await bucket.create('one', BODY, signal), true);
  assert.equal(await bucket.create('one', BODY, signal), true);
  assert.equal(await bucket.create('one', Buffer.of(2), signal), false);
  await assert.rejects(bucket.create('absent', BODY, signal), /409 ObjectLockedByBucketPolicy/);
  await assert.rejects(bucket.remove('one', signal), /409 ObjectLockedByBucketPolicy. Check the bucket's lock rules/);
  assert.equal(requests.filter((method) => method !== 'GET').length, 7);
});

test('an error code may have dots', async (t) => {
  const body = '<Error><Code>KMS.DisabledException</Code></Error>';
  const bucket = await bucketOf(t, (_, response) => response.writeHead(400).end(body));
  await assert.rejects(bucket.read('one', signal), /400 KMS\.DisabledException\. Check the bucket's settings/);
});

test('a PUT whose response was lost succeeds, although its retry is refused', async (t) => {
  const objects = new Map();
  const bucket = await bucketOf(t, async (request, response) => {
    const body = await buffer(request);
    if (request.method === 'GET') return void response.end(objects.get(request.url));
    assert.equal(request.headers['if-none-match'], '*');
    if (objects.has(request.url)) return void response.writeHead(412).end();
    objects.set(request.url, body);
    response.destroy();
  });
  assert.equal(await bucket.create('one', BODY, signal), true);
  assert.equal(await bucket.create('one', Buffer.of(2), signal), false);
});

test('each kind of request is retried after a retryable error response', async (t) => {
  for (const status of [408, 409, 429, 500, 503]) {
    const statuses = [412, 200, 200, 204, 200].flatMap((final) => [status, final]);
    const bucket = await bucketOf(t, (_, response) => {
      response.writeHead(statuses.shift() ?? 400).end('<ListBucketResult></ListBucketResult>');
    });
    assert.equal(await bucket.create('one', BODY, signal), true);
    await bucket.read('one', signal);
    await bucket.remove('one', signal);
    assert.deepEqual([await bucket.list('', signal), statuses], [[], []]);
  }
});

test('an outage is reported after a few attempts, and a rejected request at once', async (t) => {
  for (const [status, attempts] of [
    [503, 5],
    [403, 1],
    [501, 1],
  ]) {
    let count = 0;
    const bucket = await bucketOf(t, (_, response) => response.writeHead(status).end(String(++count)));
    await assert.rejects(bucket.read('one', signal), new RegExp(`responded with ${status}`));
    assert.equal(count, attempts);
  }
});

test('an unanswered PUT is retried without waiting for the idle timeout', async (t) => {
  let puts = 0;
  const respond = ({ url = '' }, response) => {
    if (!url.endsWith('/one')) response.writeHead(412).end();
    else if (++puts > 1) response.end();
  };
  const bucket = await bucketOf(t, respond, { ...PATIENT, responseMs: [50, 600_000] });
  assert.equal(await bucket.create('one', BODY, signal), true);
});

test("the first attempt's timeout scales with the upload size, and does not abort a slow download", async (t) => {
  const requests: string[] = [];
  const respond = async (request, response) => {
    if (request.url.endsWith('check')) return void response.writeHead(412).end();
    if (request.method === 'PUT') requests.push('PUT');
    else response.write('x');
    await buffer(request);
    await setTimeout(1_500);
    response.end();
  };
  // A GET counts once the client has its headers. Until then, a busy machine may rightly cause a retry.
  const onHeaders = ({ request }) => request.method === 'GET' && requests.push('GET');
  subscribe('http.client.response.finish', onHeaders);
  t.after(() => unsubscribe('http.client.response.finish', onHeaders));
  const open = () => bucketOf(t, respond, { ...PATIENT, responseMs: [1_000] });
  await Promise.all([(await open()).create('one', Buffer.alloc(4e6), signal), (await open()).read('one', signal)]);
  assert.deepEqual(requests.sort(), ['GET', 'PUT']);
});

test('the timeout grows for a server that is consistently slow', async (t) => {
  const paths: unknown[] = [];
  // The first read appears to take ten minutes, so that no stall exceeds the timeout of the second.
  let skippedSeconds = 0;
  const { uptime } = process;
  t.mock.method(process, 'uptime', () => uptime() + skippedSeconds);
  const respond = ({ url }, response) => {
    paths.push(url);
    if (url.endsWith('one')) skippedSeconds += 600;
    void setTimeout(100).then(() => response.end());
  };
  const bucket = await bucketOf(t, respond, { ...PATIENT, responseMs: [20] });
  await bucket.read('one', signal);
  await bucket.read('two', signal);
  assert.equal(paths.filter((path) => path === '/shop/a/two').length, 1);
});

test('requests to Google use its signature and precondition header, and no Amazon headers', async (t) => {
  const seen: IncomingHttpHeaders[] = [];
  const objects = new Set();
  const respond = ({ method, url, headers }, response) => {
    seen.push(headers);
    const isRefused = headers['x-goog-if-generation-match'] === '0' && objects.has(url);
    if (method === 'PUT') objects.add(url);
    response.writeHead(isRefused ? 412 : 200).end('<ListBucketResult></ListBucketResult>');
  };
  const google = { dialect: 'google', region: 'auto' };
  const bucket = await bucketOf(t, respond, PATIENT, google);
  assert.equal(await bucket.create('one', BODY, signal), true);
  assert.equal(await bucket.create('one', BODY, signal), false);
  await bucket.list('', signal);
  await bucket.remove('one', signal);
  for (const headers of seen) {
    assert.match(
      headers.authorization,
      /^GOOG4-HMAC-SHA256 Credential=[^/]+\/\d{8}\/auto\/storage\/goog4_request, .*x-goog-date/,
    );
    assert.doesNotMatch(JSON.stringify(headers), /x-amz|if-none-match/);
  }
  const ignoring = await bucketOf(t, (_, response) => response.end(), PATIENT, google);
  await assert.rejects(ignoring.create('one', BODY, signal), /does not support conditional writes/);
});

test('a request times out if the server is silent before or during its response', async (t) => {
  const silent = await bucketOf(t, () => {}, IMPATIENT);
  await assert.rejects(silent.read('one', signal), /the server does not respond/);
  const halting = await bucketOf(
    t,
    (_, response) => response.writeHead(200, { 'content-length': 9 }).write('x'),
    IMPATIENT,
  );
  await assert.rejects(halting.read('one', signal), /the server does not respond/);
});

test('a response that is cut off is an error, and not a shorter object', async (t) => {
  const bucket = await bucketOf(t, (_, response) => {
    response.writeHead(200, { 'content-length': 9 }).write('x', () => response.destroy());
  });
  await assert.rejects(bucket.read('one', signal), /the connection failed/);
});

test('a request is sent again if the server has closed its idle connection', async (t) => {
  const used = new Set();
  const bucket = await bucketOf(t, ({ socket }, response) => {
    if (used.has(socket)) socket.destroy();
    else response.end('x');
    used.add(socket);
  });
  for (let round = 0; round < 3; round++) assert.equal(String(await bucket.read('one', signal)), 'x');
});

test('a web server that is not an object store is not mistaken for an empty bucket', async (t) => {
  const welcoming = await bucketOf(t, (_, response) => response.end('<html>Welcome</html>'));
  await assert.rejects(welcoming.list('', signal), /responded with 200, but not as S3 does/);
  const empty = await bucketOf(t, (_, response) => response.writeHead(404).end('Not found'));
  await assert.rejects(empty.read('one', signal), /responded with 404, but not as S3 does/);
});

test('a listing continues with the token of each page', async (t) => {
  const next = '<IsTruncated>true</IsTruncated><NextContinuationToken>x+&amp;=</NextContinuationToken>';
  const bucket = await bucketOf(t, ({ url = '' }, response) => {
    const isSecond = new URLSearchParams(url).get('continuation-token') === 'x+&=';
    const first = `<Prefix>a/</Prefix><Contents><Key>a/</Key></Contents><Contents><Key>a/one</Key></Contents>${next}`;
    const second = '<CommonPrefixes><Prefix>a/two/</Prefix></CommonPrefixes>';
    response.end(`<ListBucketResult>${isSecond ? second : first}</ListBucketResult>`);
  });
  assert.deepEqual(await bucket.list('', signal), ['one', 'two']);
});

test('a listing that is truncated and cannot be continued is an error', async (t) => {
  for (const token of ['', '<NextContinuationToken>same</NextContinuationToken>']) {
    const page = `<ListBucketResult><IsTruncated>true</IsTruncated>${token}</ListBucketResult>`;
    const bucket = await bucketOf(t, (_, response) => response.end(page));
    await assert.rejects(bucket.list('', signal), /not as S3 does/);
  }
});

test('the session token is sent, and is not leaked by an error response that quotes the request', async (t) => {
  let token: unknown;
  const bucket = await bucketOf(t, ({ headers }, response) => {
    token = headers['x-amz-security-token'];
    const message = `<Message>${JSON.stringify(headers)}</Message>`;
    response.writeHead(301, { 'x-amz-bucket-region': 'eu-west-1' });
    response.end(`<Error><Code>PermanentRedirect</Code>${message}</Error>`);
  });
  const error = await bucket.list('', signal).catch((thrown) => thrown);
  assert.equal(token, CREDENTIALS.sessionToken);
  assert.match(error.message, /^cannot list s3:\/\/shop\/a: .* Check the region: the bucket is in eu-west-1$/);
  assert.doesNotMatch(inspect([error, bucket], { depth: 9, showHidden: true }), /hunter2/);
});
