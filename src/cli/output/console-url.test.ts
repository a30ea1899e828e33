import assert from 'node:assert/strict';
import { test } from 'node:test';
import { consoleUrl } from './console-url.ts';

const urlOf = (host, more = {}) => consoleUrl(undefined, { listen: { host, port: 7379 }, ...more });
const certificateFor = (...hosts) => ({ isValidFor: (host) => hosts.includes(host) });

test('a wildcard host becomes loopback in the console URL, where no authentication is needed', () => {
  assert.equal(urlOf('0.0.0.0', { advertisedHost: 'db.example' }), 'http://127.0.0.1:7379/');
  for (const host of ['::', '::0', '0:0:0:0:0:0:0:0']) assert.equal(urlOf(host), 'http://[::1]:7379/');
  assert.equal(urlOf('10.0.0.1'), 'http://10.0.0.1:7379/');
});

test('with TLS, the host is one that the certificate names', () => {
  const withCertificate = (listen, ...hosts) =>
    urlOf(listen, { advertisedHost: 'db.example', credentials: certificateFor(...hosts) });
  assert.equal(withCertificate('0.0.0.0', 'db.example', '127.0.0.1'), 'https://127.0.0.1:7379/');
  assert.equal(withCertificate('0.0.0.0', 'db.example'), 'https://db.example:7379/');
  assert.equal(withCertificate('127.0.0.1', 'localhost'), 'https://localhost:7379/');
  assert.equal(withCertificate('10.0.0.1', 'localhost'), 'https://10.0.0.1:7379/');
});

test('there is no address if the console is off, or if a browser cannot open it', () => {
  assert.equal(consoleUrl('off', { listen: { host: '127.0.0.1', port: 7379 }, credentials: undefined }), null);
  assert.equal(urlOf('fe80::1%eth0'), null);
});
