import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { inspect } from 'node:util';
import { S3Server, skipWithoutS3 } from '../../../../test/support/servers/s3-server.ts';
import { BackgroundDestination } from './background.ts';
import { bucketSettings } from './bucket.fixture.ts';
import { BucketDestination } from './bucket.ts';
import { destinationSuite } from './destination.suite.ts';

const { signal } = new AbortController();

describe('a bucket of SeaweedFS', { skip: skipWithoutS3() }, () => {
  let server: S3Server;
  let count = 0;
  const newSettings = (changes = {}) => bucketSettings({ ...server.optionsFor(`store-${count++}`), ...changes });
  before(async () => {
    server = await S3Server.start();
  });
  after(() => server?.[Symbol.asyncDispose]());

  destinationSuite(() => {
    const settings = newSettings();
    return () => new BucketDestination(settings);
  });

  describe('a bucket accessed from a worker thread', () => {
    const opened: BackgroundDestination[] = [];
    after(() => {
      for (const bucket of opened) bucket.close();
    });
    destinationSuite(() => {
      const bucket = new BackgroundDestination(newSettings());
      opened.push(bucket);
      return () => bucket;
    });
  });

  test('a prefix may have characters that URLs and XML escape', async () => {
    const bucket = new BucketDestination(bucketSettings(server.optionsFor(`a b+c&<d>'(é)%2F#=@/x`)));
    assert.equal(await bucket.create('one/two', Buffer.of(7), signal), true);
    assert.deepEqual(await bucket.list('', signal), ['one']);
    assert.deepEqual(await bucket.list('one', signal), ['two']);
    assert.deepEqual(await bucket.read('one/two', signal), Buffer.of(7));
  });

  test('a listing returns all objects of a folder that spans several pages', async () => {
    const bucket = new BucketDestination(newSettings());
    const names = Array.from({ length: 1_010 }, (_, index) => String(index).padStart(4, '0'));
    const pending = names.values();
    const write = async () => {
      for (const name of pending) await bucket.create(`many/${name}`, Buffer.alloc(0), signal);
    };
    await Promise.all([write(), write(), write(), write()]);
    assert.deepEqual((await bucket.list('many', signal)).sort(), names);
  });

  test('a missing bucket is an error, and not an empty destination', async () => {
    const bucket = new BucketDestination(newSettings({ to: 's3://missing/shop' }));
    const expected = { code: 'backupUnusable', message: /404 NoSuchBucket\. Create the bucket/ };
    await assert.rejects(bucket.list('', signal), expected);
    await assert.rejects(bucket.read('a', signal), expected);
  });

  test('wrong credentials are refused, and appear nowhere in the error', async () => {
    for (const changes of [{ accessKeyId: 'wrong-hunter2' }, { secretAccessKey: 'wrong-hunter2' }]) {
      const error = await new BucketDestination(newSettings(changes)).list('', signal).catch((thrown) => thrown);
      assert.match(error.message, /403 \w+\. Check the access key/);
      assert.doesNotMatch(inspect(error), /hunter2|test-(access|secret)-key/);
    }
  });

  test('requests fail while the server is killed, and objects survive its restart', async () => {
    const bucket = new BucketDestination(newSettings());
    await bucket.create('a', Buffer.of(1), signal);
    await server.kill();
    await assert.rejects(bucket.read('a', signal), /the connection failed \(ECONNREFUSED\)/);
    await server.restart();
    assert.deepEqual(await bucket.read('a', signal), Buffer.of(1));
    assert.equal(await bucket.create('a', Buffer.of(2), signal), false);
  });
});
