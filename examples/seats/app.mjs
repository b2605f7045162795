// The routes of the booking service, and its job.

import { desc, eq } from 'drizzle-orm';
import express from 'express';
import { KontikiError } from 'kontiki';
import { db, transactOnce } from './db.mjs';
import { occupancy, seats } from './schema.mjs';

/** Kontiki's other errors may pass, so they get 503: the caller should repeat the request with its key. */
const STATUS = { KEY_REUSED: 422, INVALID_OPTION: 400 };
const refusal = (status, message) => Object.assign(new Error(message), { status });

/** All callers share the keys, so each begins with its user's id. This service has no sign-in that would set `user`. */
function keyOf({ user, headers: { 'idempotency-key': key } }) {
  return key && `${user?.id ?? 'guest'}/${key}`;
}

export const app = express();
app.use(express.text({ type: () => true, limit: 200 }));
app.param('id', (_request, _response, next, id) =>
  next(/^\w{1,10}$/.test(id) ? undefined : refusal(404, 'a seat has a name such as 7A')),
);

app.get('/seats', async (_, response) => {
  response.json(await db.select().from(seats).orderBy(seats.id));
});

app.put('/seats/:id', async (request, response) => {
  const {
    params: { id },
    body: owner,
  } = request;
  if (!owner) throw refusal(400, "send the owner's name");
  const seat = await transactOnce(keyOf(request), { book: id, owner }, async tx => {
    if (await tx.$count(seats, eq(seats.id, id))) throw refusal(409, 'taken');
    return tx.insert(seats).values({ id, owner }).returning().get();
  });
  response.json(seat);
});

app.delete('/seats/:id', async (request, response) => {
  const { id } = request.params;
  const deleted = await transactOnce(keyOf(request), { cancel: id }, tx =>
    tx.delete(seats).where(eq(seats.id, id)).returning().all(),
  );
  response.json({ wasBooked: deleted.length > 0 });
});

app.get('/occupancy', async (_, response) => {
  const now = await db.$count(seats);
  const history = await db.select().from(occupancy).orderBy(desc(occupancy.run)).limit(60);
  response.json({ now, history });
});

app.use((error, _request, response, next) => {
  // Drizzle wraps the error of a statement.
  const failure = [error, error.cause].find(one => one instanceof KontikiError);
  const status = failure ? (STATUS[failure.code] ?? 503) : error.status;
  if (status === undefined) return next(error);
  response.status(status).json({ error: (failure ?? error).message });
});

/** A run that a crash has interrupted is repeated with the same key, and adds no second row. */
export async function recordOccupancy({ key }) {
  const row = { run: key, seats: await db.$count(seats) };
  await db.insert(occupancy).values(row).onConflictDoNothing();
}
