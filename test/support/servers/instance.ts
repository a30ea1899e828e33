/**
 * An instance of somebody's service, as a test runs it: opens its store, says so, and does what it is told.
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
