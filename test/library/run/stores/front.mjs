// An HTTP server before the store whose module is the first argument. It knows nothing of Kontiki.

import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';

const store = await import(process.argv[2]);
const routes = { health: () => {}, ...store };

createServer(async (request, response) => {
  const [name, key] = request.url.slice(1).split('/');
  try {
    response.end(JSON.stringify((await routes[name](key, await text(request))) ?? null));
  } catch (error) {
    response.writeHead(500).end(error.message);
  }
}).listen(process.env.PORT, process.env.HOST);
