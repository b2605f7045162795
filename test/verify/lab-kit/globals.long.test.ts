// Each source of time is virtual or refused by name, in a Raft and in a service.

import { describe, expect, test, vi } from 'vitest';
import type { Result } from '../../../lab/run.ts';
import { serviceResult } from './services.ts';
import type { Edit } from './student-bugs.ts';
import { resultOf } from './students.ts';

vi.setConfig({ testTimeout: 120_000 });

/** Runs the body of an async function whenever the module is evaluated. */
function prelude(code: string, type: string): Edit[] {
  const start = `export class ${type} `;
  return [[start, `import * as util from 'node:util'; void (async () => { ${code} })(); ${start}`]];
}

const WAITS = `
  const expired = signal => new Promise(resolve => (signal.onabort = resolve));
  const signal = AbortSignal.timeout(20);
  await expired(signal);
  const seen = [performance.now(), signal instanceof AbortSignal, signal.reason.name];
  await expired(AbortSignal.any([globalThis.AbortSignal.timeout(20)]));
  await util.promisify(setTimeout)(20);
  seen.push(performance.now());
  { using timer = setTimeout(() => seen.push('not disposed'), 1); }
  { using timer = setInterval(() => seen.push('not disposed'), 1); }
  clearTimeout(+setTimeout(() => seen.push('not cleared'), 1));
  await util.promisify(setTimeout)(20);
  seen.push(
    Temporal.Now.instant().epochMilliseconds - Date.now(),
    performance.timeOrigin + performance.now() - Date.now(),
    new (class extends Date { year = this.getUTCFullYear(); })().year,
    Temporal.Now.plainDateISO('UTC').year,
    new Intl.DateTimeFormat('en', { year: 'numeric', timeZone: 'UTC' }).format(),
  );
  console.log(seen.join());`;

describe.each<[string, (code: string) => Promise<Result>]>([
  ['a Raft', code => resultOf('stable-leader', prelude(code, 'Raft'))],
  ['a service', code => serviceResult({ edits: prelude(code, 'KvServer'), names: ['one-client'] })],
])('in %s', (_, run) => {
  test('signals, timers and calendars follow the virtual clock', async () => {
    const { failure, prints } = await run(WAITS);
    expect(failure).toBeNull();
    expect(prints[0]).toMatchObject({
      atMs: 80,
      text: '20,true,TimeoutError,60,0,0,2030,2030,2030',
    });
  });

  test.each([
    ['crypto.randomUUID', 'crypto.randomUUID()'],
    ['process.hrtime', 'process.hrtime()'],
    ['performance.mark', "performance.mark('a')"],
    ['Atomics.waitAsync', 'Atomics.waitAsync()'],
    ['MessageChannel', 'new globalThis.MessageChannel()'],
    ['util.debounce', 'util.debounce(() => {}, 10)'],
  ])('%s is refused by name, also if the error is caught', async (name, code) => {
    const { failure } = await run(`try { ${code}; } catch {}`);
    expect(failure!.details['error']).toContain(`${name} is not available in the lab (raft.ts:`);
  });

  test('import() of real timers is refused by name', async () => {
    await expect(run("await import('node:timers/promises');")).rejects.toMatchObject({
      details: { name: 'node:timers/promises' },
    });
  });
});
