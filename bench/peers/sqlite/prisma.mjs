// One node with two clients of Prisma, and a delay on its links.

import { createRequire } from 'node:module';
import { Socket } from 'node:net';
import { join } from 'node:path';
import { transfersFor } from './bank.mjs';

const ONE_WAY_MS = 1;
const LOADS = {
  writes: (prisma, amount) => prisma.item.create({ data: { amount } }),
  reads: prisma => prisma.item.findMany({ take: 1 }),
  transactions: (prisma, amount) =>
    prisma.$transaction(tx => LOADS.reads(tx).then(() => LOADS.writes(tx, amount)), {
      maxWait: 60_000,
    }),
};

/** The only TCP sockets of this process are those to its peers. */
function delayLinks() {
  const { write } = Socket.prototype;
  Socket.prototype.write = function (data, ...rest) {
    if (this.remotePort === undefined) return write.call(this, data, ...rest);
    const copy = Buffer.from(data);
    setTimeout(() => this.writable && write.call(this, copy, ...rest), ONE_WAY_MS);
    return true;
  };
}

export async function open({ id, peers, directory, project }) {
  const load = createRequire(join(project, 'package.json'));
  const { createNode, fileStorage, tcpTransport } = load('kontiki');
  const { database, libsqlClient, prismaAdapter, sqliteDatabase } = load('kontiki/sqlite');
  const { PrismaClient } = load('./generated');
  class StockAdapter extends load('@prisma/adapter-libsql').PrismaLibSql {
    createClient = () => libsqlClient(node);
  }
  delayLinks();
  const parts = { storage: fileStorage(directory), transport: tcpTransport() };
  const node = await createNode({ id, peers, machine: sqliteDatabase(), ...parts });
  const clients = {
    own: new PrismaClient({ adapter: prismaAdapter(node) }),
    stock: new PrismaClient({ adapter: new StockAdapter({ url: '' }) }),
  };
  return {
    ready: () => node.ready,
    isLeader: () => node.isLeader,
    setUp: () => database(node).exec('CREATE TABLE Item (id INTEGER PRIMARY KEY, amount INTEGER)'),
    measure: (adapter, name, options) =>
      transfersFor(({ amount }) => LOADS[name](clients[adapter], amount))(options),
  };
}
