// A NestJS application in three processes: an order is charged once, whichever is asked, and one of them makes the
// report at night.
//
//   npm init --yes && npm pkg set type=module          in a copy of this folder
//   npm pack /path/to/kontiki
//   npm install ./kontiki-*.tgz @nestjs/common @nestjs/core reflect-metadata rxjs tsx
//   npx tsx main.ts 1          in three terminals, with 2 and 3 in the others; type an order's name to pay it
//
// With NestFactory.create() in place of createApplicationContext() the same modules serve HTTP.

import 'reflect-metadata';
import { appendFile } from 'node:fs/promises';
import { createInterface } from 'node:readline';
import { Inject, Injectable, Module, type OnApplicationBootstrap } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { KontikiNode } from 'kontiki';
import { KontikiModule } from 'kontiki/nest';

const id = Number(process.argv[2]);
const { FOLDER = '.', REPORT = '0 3 * * *' } = process.env;
const { PEERS = '127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003' } = process.env;

/** What all three agree on. */
class Paid {
  orders = new Set<string>();
  apply = (order: string) => void this.orders.add(order);
  snapshot = () => this.orders;
  restore = (orders: Set<string>) => void (this.orders = orders);
}

@Injectable()
class Payments {
  @Inject(KontikiNode) private readonly node!: KontikiNode<Paid>;

  async pay(order: string): Promise<string> {
    const lock = await this.node.lock(`order/${order}`);
    try {
      if (this.node.localRead(({ orders }) => orders.has(order))) return 'was paid already';
      lock.check();
      // The bank. It should get the order as its idempotency key, and the lock's token.
      await appendFile(`${FOLDER}/bank.txt`, `${order} charged, token ${lock.token}\n`);
      await this.node.propose(order, { lock });
      return 'paid';
    } finally {
      await lock.release();
    }
  }
}

@Injectable()
class NightlyReport implements OnApplicationBootstrap {
  @Inject(KontikiNode) private readonly node!: KontikiNode<Paid>;

  onApplicationBootstrap(): void {
    const times = { cron: REPORT, timeZone: 'Europe/Berlin', drainMs: 20_000 };
    this.node.schedule('report', times, async run => {
      const count = this.node.localRead(({ orders }) => orders.size);
      await appendFile(`${FOLDER}/reports.txt`, `${run.key}: ${count} orders\n`);
    });
  }
}

@Module({
  imports: [
    KontikiModule.forRoot({
      name: 'shop',
      machine: new Paid(),
      dataDir: `${FOLDER}/data-${id}`,
      peers: PEERS,
      address: PEERS.split(',')[id - 1]!,
    }),
  ],
  providers: [Payments, NightlyReport],
})
class Shop {}

const app = await NestFactory.createApplicationContext(Shop, { logger: ['error'] });
app.enableShutdownHooks();
// The module does not wait for the cluster. This program does, because all of its work needs a lock.
await app.get(KontikiNode).ready;
console.log('ready');
for await (const order of createInterface({ input: process.stdin })) {
  console.log(order, await app.get(Payments).pay(order));
}
await app.close();
