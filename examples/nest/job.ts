// A NestJS application in any number of copies, of which one makes the invoices: `npx tsx job.ts` in some terminals.

import 'reflect-metadata';
import {
  Inject,
  Injectable,
  Module,
  type OnApplicationBootstrap,
  type OnModuleDestroy,
} from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { KontikiNode, localInstances, type ScheduleHandle, tcpTransport } from 'kontiki';
import { KontikiModule } from 'kontiki/nest';
import { ProbesController } from './probes.controller.ts';

const { FOLDER = '.', CRON = '*/5 * * * * *' } = process.env;

@Injectable()
class Invoices implements OnApplicationBootstrap, OnModuleDestroy {
  #schedule: ScheduleHandle | undefined;

  @Inject(KontikiNode) private readonly node!: KontikiNode;

  onApplicationBootstrap(): void {
    const options = { cron: CRON, drainMs: 20_000 };
    this.#schedule = this.node.schedule('invoices', options, run =>
      console.log(`making ${run.key}`),
    );
  }

  /** Lets a running job finish while the providers that it uses are still open. */
  async onModuleDestroy(): Promise<void> {
    await this.#schedule?.stop();
  }
}

const instances = localInstances(`${FOLDER}/.instances`);

@Module({
  imports: [KontikiModule.forRoot({ instances, transport: tcpTransport() })],
  controllers: [ProbesController],
  providers: [Invoices],
})
class Orders {}

// With NestFactory.create() and app.listen() the same module serves HTTP, including the probes.
const app = await NestFactory.createApplicationContext(Orders, { logger: ['warn', 'error'] });
app.enableShutdownHooks();
