// The time of a Strapi list on three nodes, against the same Strapi on its file. The nodes import that file.

import assert from 'node:assert/strict';
import { leaderOf, Server, startThree } from './processes.ts';
import { call, createProject, type Product } from './product.ts';

const ARTICLES = 50;
const PAGE_SIZE = 25;
const LIST = `/api/articles?populate=author&pagination[pageSize]=${PAGE_SIZE}`;
const WARM_UP_CALLS = 300;
const ROUNDS = 15;
const CALLS_OF_A_ROUND = 40;

export async function compareLists(product: Product, folder: string): Promise<object> {
  createProject(product, folder);
  const variables = { ...product.variables, HOST: '127.0.0.1', PORT: '8000' };
  const onFile = new Server(folder, 0, 'node_modules/.bin/strapi start', variables);
  await onFile.start('/_health');
  await seed(onFile.url);
  const servers = await startThree(product, folder, { IMPORT_FROM: 'data.db' });
  const leader = await leaderOf(servers);
  const follower = servers.find(server => server !== leader)!;
  const page = await call<{ data: { author: unknown }[] }>(follower.url + LIST);
  assert.equal(page.data.filter(({ author }) => author).length, PAGE_SIZE);
  assert.deepEqual(page, await call(onFile.url + LIST));

  for (const { url } of [onFile, follower]) await meanMs(url, WARM_UP_CALLS);
  const rounds: { file: number; cluster: number }[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const file = await meanMs(onFile.url, CALLS_OF_A_ROUND);
    rounds.push({ file, cluster: await meanMs(follower.url, CALLS_OF_A_ROUND) });
  }
  const ratios = rounds.map(({ file, cluster }) => cluster / file);
  return {
    fileMs: median(rounds.map(({ file }) => file)),
    clusterMs: median(rounds.map(({ cluster }) => cluster)),
    ratio: median(ratios),
    range: [Math.min(...ratios), Math.max(...ratios)].map(rounded),
  };
}

async function seed(url: string): Promise<void> {
  const { data } = await call<{ data: { documentId: string } }>(`${url}/api/authors`, {
    data: { name: 'Ada' },
  });
  for (let n = 0; n < ARTICLES; n++)
    await call(`${url}/api/articles`, { data: { title: `article ${n}`, author: data.documentId } });
}

async function meanMs(url: string, calls: number): Promise<number> {
  const from = performance.now();
  for (let n = 0; n < calls; n++) await call(url + LIST);
  return (performance.now() - from) / calls;
}

function median(values: readonly number[]): number {
  return rounded([...values].sort((a, b) => a - b)[values.length >> 1]!);
}

function rounded(value: number): number {
  return Math.round(100 * value) / 100;
}
