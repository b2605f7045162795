// A NestJS application in any number of copies, of which one makes the invoices: `npx tsx job.ts` in some terminals.

import 'reflect-metadata';
import { Inject, Injectable, Module, type OnApplicationBootstrap } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { KontikiNode, localInstances, tcpTransport } from 'kontiki';
import { KontikiModule } from './kontiki.module.ts';

const { FOLDER = '.', CRON = '*/5 * * * * *' } = process.env;

@Injectable()
class Invoices implements OnApplicationBootstrap {
  @Inject(KontikiNode) private readonly node!: KontikiNode<never>;

  onApplicationBootstrap(): void {
    this.node.schedule('invoices', { cron: CRON }, run => console.log(`making ${run.key}`));
  }
}

const instances = localInstances(`${FOLDER}/.instances`);

@Module({
  imports: [KontikiModule.forRoot({ instances, transport: tcpTransport() })],
  providers: [Invoices],
})
class Orders {}

const app = await NestFactory.createApplicationContext(Orders, { logger: ['warn', 'error'] });
app.enableShutdownHooks();
