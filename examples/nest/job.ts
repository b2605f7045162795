// A NestJS application in any number of copies, of which one makes the invoices. In some terminals:
//   NODE_ENV=development npx tsx job.ts

import 'reflect-metadata';
import { Injectable, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import type { ScheduledRun } from 'kontiki';
import { Cron, KontikiModule } from 'kontiki/nest';
import { ProbesController } from './probes.controller.ts';

const { CRON = '*/5 * * * * *' } = process.env;

@Injectable()
class Invoices {
  @Cron(CRON, { name: 'invoices', passRun: true })
  make(run: ScheduledRun): void {
    console.log(`making ${run.key}`);
  }
}

@Module({
  imports: [KontikiModule.forRoot({ name: 'orders' })],
  controllers: [ProbesController],
  providers: [Invoices],
})
class Orders {}

// With NestFactory.create() and app.listen() the same module serves HTTP, including the probes.
const app = await NestFactory.createApplicationContext(Orders, { logger: ['warn', 'error'] });
app.enableShutdownHooks();
