import express from 'express';

const app = express().use(express.json({ limit: '1mb' }));
app.post('/echo/:id', (request, response) => response.json({ id: request.params.id, text: request.body.text }));
app.listen(3000, () => console.log('listening'));
