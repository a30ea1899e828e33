import Fastify from 'fastify';

const app = Fastify({ logger: true });
const body = { type: 'object', required: ['text'], properties: { text: { type: 'string' } } };
app.post('/echo/:id', { schema: { body } }, async (request) => ({ id: request.params.id, text: request.body.text }));
await app.listen({ host: '0.0.0.0', port: 3000 });
