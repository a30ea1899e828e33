/** Another process of the application. Arguments: the server, and the addresses. It starts on a message. */
import { once } from 'node:events';
import { connect } from 'coterie';
import { signUpAtOnce } from './app.js';

const [endpoint, ...addresses] = process.argv.slice(2);
await using store = connect(endpoint);
process.send('ready');
await once(process, 'message');
process.send(await signUpAtOnce(store, addresses));
