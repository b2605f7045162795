// The routes for the readiness and liveness probes of an application that serves HTTP.

import { Controller, Get, Inject, ServiceUnavailableException } from '@nestjs/common';
import { KontikiNode, Readiness } from 'kontiki';

@Controller()
export class ProbesController {
  @Inject(KontikiNode) private readonly node!: KontikiNode;
  @Inject(Readiness) private readonly readiness!: Readiness;

  @Get('ready')
  ready(): void {
    if (!this.readiness.isReady) throw new ServiceUnavailableException();
  }

  @Get('live')
  live(): void {
    if (!this.node.health().isLive) throw new ServiceUnavailableException();
  }
}
