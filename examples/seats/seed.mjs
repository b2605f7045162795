// Books the crew's seats in the running service, through any one of its nodes. It can be repeated.
//
//   npm install @libsql/client
//   KONTIKI_SQL_TOKEN=... node seed.mjs        with the token that the service has

import { createClient } from '@libsql/client';

const { ADMIN_PORT = 3001, KONTIKI_SQL_TOKEN } = process.env;
const client = createClient({
  url: `http://127.0.0.1:${ADMIN_PORT}`,
  authToken: KONTIKI_SQL_TOKEN,
});
const sql = "INSERT OR IGNORE INTO seats (id, owner) VALUES (?, 'crew')";
await client.batch(['1A', '1B'].map(id => ({ sql, args: [id] })));
client.close();
