import { Controller, Get, Injectable, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Cron, KontikiModule } from 'kontiki/nest';
import { sendInvoices } from './invoices.js';

const { HOST = '127.0.0.1', PORT = 3000 } = process.env;

@Injectable()
class Invoices {
  @Cron('0 3 * * *', { passRun: true })
  send(run: { key: string }): Promise<void> {
    return sendInvoices(run.key);
  }
}

@Controller()
class Home {
  @Get()
  name(): string {
    return 'orders';
  }
}

@Module({
  imports: [KontikiModule.forRoot({ name: 'orders' })],
  controllers: [Home],
  providers: [Invoices],
})
class Orders {}

const app = await NestFactory.create(Orders);
app.enableShutdownHooks();
await app.listen(PORT, HOST);
