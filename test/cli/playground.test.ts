// `kontiki playground` as a process.

import { request } from 'node:http';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Program, runProgram } from './program.ts';

let playground: Program;
let url: URL;

beforeAll(async () => {
  playground = new Program(['playground', '--no-open']);
  await playground.said(/Ctrl-C stops it/);
  url = new URL(/http:\S+/.exec(playground.output)![0]);
});

afterAll(() => playground.kill());

/** Sends the path as it is; fetch() would tidy it up. */
function get(path: string): Promise<number> {
  return new Promise((resolve, reject) => {
    const sent = request({ host: url.hostname, port: url.port, path }, response => {
      response.resume();
      resolve(response.statusCode!);
    });
    sent.once('error', reject).end();
  });
}

test('it serves the page to this machine alone', async () => {
  expect(url.hostname).toBe('127.0.0.1');
  expect(await (await fetch(url)).text()).toContain('<title>Kontiki');
});

test('it gives nothing from outside its folder', async () => {
  for (const path of [
    '/../cli/main.js',
    '/%2e%2e/cli/main.js',
    '/..%2fcli%2fmain.js',
    '/%00',
    '/%',
  ]) {
    expect([path, await get(path)]).toEqual([path, 404]);
  }
});

test('a port that is taken is said to be', async () => {
  const { code, stderr } = await runProgram(['playground', '--no-open', '--port', url.port]);
  expect(stderr).toContain(`✗ Port ${url.port} is in use by another process.`);
  expect(code).toBe(1);
});
