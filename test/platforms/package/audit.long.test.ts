// `npm run audit`, against a mock registry.

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { gunzipSync } from 'node:zlib';
import { expect, onTestFinished, test } from 'vitest';
import { auditPackages } from '../../../scripts/package/audit.mjs';
import { packagesInNotices } from '../../../scripts/package/notices.mjs';
import { removeDirectory, temporaryDirectory } from '../../support/process-ports.ts';

const PACKAGES = [
  { name: 'lmdb', version: '3.5.9' },
  { name: 'msgpackr', version: '1.12.1' },
  { name: 'msgpackr', version: '1.10.0' },
];

async function auditWith(status: number, answer: object) {
  const asked: unknown[] = [];
  const registry = createServer(async (request, response) => {
    const body = await buffer(request);
    if (request.method !== 'POST') return void response.writeHead(404).end('{}');
    asked.push(JSON.parse(gunzipSync(body).toString()));
    response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(answer));
  });
  await once(registry.listen(0, '127.0.0.1'), 'listening');
  const cache = temporaryDirectory();
  onTestFinished(() => {
    registry.close();
    removeDirectory(cache);
  });
  const url = `http://127.0.0.1:${(registry.address() as AddressInfo).port}`;
  const flags = [
    `--registry=${url}`,
    `--cache=${cache}`,
    '--noproxy=127.0.0.1',
    '--no-update-notifier',
  ];
  return { ...(await auditPackages(PACKAGES, flags)), asked };
}

test('the notices of the build name the bundled packages', () => {
  const namesIn = (file: string) =>
    packagesInNotices(readFileSync(file, 'utf8')).map(({ name }) => name);
  expect(namesIn('dist/NOTICES.md')).toEqual(expect.arrayContaining(['lmdb', 'msgpackr']));
  expect(namesIn('dist/ui/NOTICES.md')).toContain('preact');
  expect(namesIn('dist/ui/NOTICES.md')).not.toContain('jsx-runtime');
});

test('the registry is asked about each bundled version', async () => {
  const { hasFailed, text, asked } = await auditWith(200, {});
  expect(asked).toEqual([{ lmdb: ['3.5.9'], msgpackr: ['1.12.1', '1.10.0'] }]);
  expect({ hasFailed, text }).toEqual({
    hasFailed: false,
    text: 'No advisory on the 3 bundled packages.',
  });
});

test('an advisory fails the audit, whatever its severity', async () => {
  const advisory = {
    id: 1,
    title: 'Endless recursion',
    url: 'https://advisories.example/1',
    severity: 'low',
    vulnerable_versions: '<1.10.1',
  };
  const { hasFailed, text } = await auditWith(200, { msgpackr: [advisory] });
  expect(hasFailed).toBe(true);
  expect(text).toContain('msgpackr <1.10.1 (low): Endless recursion https://advisories.example/1');
});

test.each([403, 404])(
  'a registry that refuses with %d gives one line, and no failure',
  async status => {
    const { hasFailed, text } = await auditWith(status, { error: 'no audits here' });
    expect(hasFailed).toBe(false);
    expect(text).toMatch(new RegExp(`^Not audited, [^\\n]*${status}[^\\n]*$`));
  },
);

test('an empty list fails, because the notices must have changed their form', async () => {
  expect((await auditPackages([])).hasFailed).toBe(true);
});
