/** The service that `bench/programs.ts` simulates. It writes each visit to the store, if there is one. */
import express from 'express';

const { COTERIE_ENDPOINTS } = process.env;
const store = COTERIE_ENDPOINTS ? (await import('coterie')).connect(COTERIE_ENDPOINTS) : null;

express()
  .put('/visits/:id', async (request, response) => {
    await store?.put(`visits/${request.params.id}`, new Date().toISOString());
    response.json({ id: request.params.id });
  })
  .listen(3000);
