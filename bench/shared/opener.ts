/** Keeps a directory open with `shared`, until it is killed. */
const [library = '', directory] = process.argv.slice(2);
const { open } = await import(library);
await open(directory, { shared: true });
process.on('message', () => {}); // keeps the process alive for as long as its parent
process.send?.('opened');

export {};
