/** Edits a shared text for 20 seconds, and reports the text and the names of those who are online over HTTP. */
import { createServer } from 'node:http';
import { hostname } from 'node:os';
import WebSocket from 'ws';
import { WebsocketProvider } from 'y-websocket';
import { Doc } from 'yjs';

const doc = new Doc();
const text = doc.getText();
const provider = new WebsocketProvider(process.env.SERVER_URL, 'room', doc, { WebSocketPolyfill: WebSocket });
provider.on('status', ({ status }) => console.log(status));
provider.awareness.setLocalState({ name: hostname() });

createServer((_request, response) => {
  const online = [...provider.awareness.getStates().values()].map(({ name }) => name).sort();
  response.end(JSON.stringify({ text: text.toString(), online, isConnecting: provider.wsconnecting }));
}).listen(Number(process.env.PORT), process.env.HOST);

for (let edit = 0; edit < 20; edit += 1) {
  setTimeout(() => {
    const index = Math.floor(Math.random() * text.length);
    if (text.length > 0 && Math.random() < 0.3) text.delete(index, 1);
    else text.insert(index, `${hostname()[0]}${edit}`);
  }, edit * 1_000);
}
