// Starts an application in each framework, with or without its body parsers, and lets `mount` add routes to it.
import { once } from 'node:events';
import { serve } from '@hono/node-server';
import { RESPONSE_ALREADY_SENT } from '@hono/node-server/utils/response';
import express from 'express';
import fastify from 'fastify';
import { Hono } from 'hono';

export const frameworks = {
  async Express(hasParsers, mount) {
    const app = express();
    if (hasParsers) app.use(express.json(), express.urlencoded(), express.text());
    mount({ app });
    return listening(app.listen(0, '127.0.0.1'));
  },
  async Fastify(hasParsers, mount) {
    const app = fastify();
    if (hasParsers)
      app.addContentTypeParser('application/x-www-form-urlencoded', { parseAs: 'string' }, async (_, body) =>
        Object.fromEntries(new URLSearchParams(body)),
      );
    mount({ app });
    await app.listen({ port: 0, host: '127.0.0.1' });
    return app.server;
  },
  async Hono(hasParsers, mount) {
    const app = new Hono();
    if (hasParsers)
      app.use((c, next) =>
        c.req
          .parseBody()
          .then(() => c.req.text())
          .then(() => next()),
      );
    mount({ app, RESPONSE_ALREADY_SENT });
    return listening(serve({ fetch: app.fetch, port: 0, hostname: '127.0.0.1' }));
  },
};

async function listening(server) {
  await once(server, 'listening');
  return server;
}
