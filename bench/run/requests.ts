// The benchmarks' application, and its clients.

import { Agent, request as httpRequest } from 'node:http';
import { join } from 'node:path';
import type { Member, Start } from '../../test/library/run/launchers.ts';

export const APP = ['--no-warnings', join(import.meta.dirname, '../peers/sqlite/http-app.mjs')];
export const START = { command: [process.execPath, ...APP], ready: '/page' };
export const LOADS = { 'a page of ten queries': '/page', 'an insert': '/insert' };
export const agent = new Agent({ keepAlive: true });

export const dirOf = ({ folder }: Member): string => join(folder, 'app');

export function withDir(member: Member): Start {
  return { ...START, dir: dirOf(member), file: join(dirOf(member), 'data.db') };
}

export function request(port: number, path: string, body?: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => {
    const method = path === '/page' ? 'GET' : 'POST';
    httpRequest({ host: '127.0.0.1', port, method, path, agent }, answer => {
      if (answer.statusCode === 200) answer.resume().on('end', resolve);
      else reject(new Error(`${path} answers ${answer.statusCode}`));
    })
      .on('error', reject)
      .end(body);
  });
}

/** Calls a second. */
export async function rateOf(
  call: () => Promise<void>,
  clients: number,
  ms: number,
): Promise<number> {
  const from = performance.now();
  let count = 0;
  const client = async (): Promise<void> => {
    for (; performance.now() - from < ms; count++) await call();
  };
  await Promise.all(Array.from({ length: clients }, client));
  return (1000 * count) / (performance.now() - from);
}
