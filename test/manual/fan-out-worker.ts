/** A process that runs the guide's fan-out. Its argument is the store's address. */
import { connect } from '../../src/exports/coterie.ts';
import { startFanOut } from './fan-out.ts';

await startFanOut(connect(process.argv[2]));
