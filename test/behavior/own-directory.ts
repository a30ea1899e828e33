/** Owns a shared directory until it is killed: `own-directory.ts CHECKOUT DIRECTORY`. */
import { releaseIn } from '../releases/archives.ts';

const [checkout, directory] = process.argv.slice(2);
const { open } = await releaseIn(checkout);
await open(directory, { shared: true, memory: '64MiB' });
process.on('disconnect', () => process.exit());
process.send('ready');
