/** Sends a large picture to a chat, and is killed after its second request with chunks. Argument: the server. */
import { connect } from 'coterie';
import { createChat, inThread, intercepted, picture } from './chat.js';

let writes = 0;
const store = intercepted(connect(process.argv[2]), () => {
  writes += 1;
  if (writes === 3) process.kill(process.pid, 'SIGKILL');
});
await createChat(store).updateState(inThread('killed'), { messages: [picture(1, 5_000_000)] }, 'model');
