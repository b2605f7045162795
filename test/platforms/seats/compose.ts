// The seats example's compose.yaml under writes, through a lost volume and a release with a migration.

import { randomBytes } from 'node:crypto';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { replaced } from '../deployment/example.ts';
import { eventually, step } from '../deployment/steps.ts';
import type { Lab } from '../lab/lab.ts';
import { Bookings } from './bookings.ts';

export async function liveOnCompose(lab: Lab, example: string) {
  const env = join(example, '.env');
  const file = join(example, 'compose.yaml');
  const compose = (...args: string[]) =>
    lab.run(['docker-compose', '-p', 'seats', '-f', file, ...args]);
  const up = () => compose('up', '-d', '--wait', '--pull', 'never');

  writeFileSync(env, `SECRET=${randomBytes(32).toString('hex')}\n`);
  await step('up', up);
  appendFileSync(env, 'HAS_DATA=true\n');
  using bookings = new Bookings(lab, 'http://127.0.0.1:8001', 'http://127.0.0.1:8002');
  await bookings.check();
  await step('a release with a migration', async () => {
    writeFileSync(file, replaced(readFileSync(file, 'utf8'), 'image: seats:1', 'image: seats:2'));
    await up();
    await eventually('the column is there', async () => 'price' in (await bookings.rows())[0]!);
    await bookings.check();
  });
  await step('a deleted volume', async () => {
    await compose('down', '--volumes', 'seats-0');
    await up();
    await bookings.check();
  });
  await compose('down');
  return { acknowledged: bookings.acknowledged.length };
}
