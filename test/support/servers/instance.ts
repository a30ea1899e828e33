/**
 * A test stand-in for one instance of a user's service: opens an embedded store, reports that it is ready, and executes
 * the test's commands.
 */
const [directory = '', options = '{}', library = '../../../src/exports/coterie.ts'] = process.argv.slice(2);
const { open } = await import(library);
const store = await open(directory, JSON.parse(options));
process.send?.('open');

process.on('message', async (told: { readonly computeMs?: number }) => {
  if (told.computeMs === undefined) {
    await store.close();
    process.disconnect();
    return;
  }
  for (const endMs = performance.now() + told.computeMs; performance.now() < endMs;);
  await store.put('computed', 'all');
  process.send?.('computed');
});
