/**
 * A global NestJS module that provides `KontikiNode` and `Readiness`, and runs the methods that have `@Cron()`.
 *
 * @module kontiki/nest
 */

import {
  type DynamicModule,
  type FactoryProvider,
  Logger,
  type ModuleMetadata,
} from '@nestjs/common';
import { wrongValue } from '../../core/base/check-options.ts';
import type { AnyStateMachine } from '../node/interfaces/state-machine.ts';
import { Readiness } from '../node/open/system-readiness.ts';
import { KontikiNode } from '../node/runtime/node.ts';
import { jobsModule } from './nest/jobs-module.ts';
import { openServiceNode, type ServiceNode, type ServiceOptions } from './service-node.ts';
import { installedVersion, versionWarning } from './tested-versions.ts';

export { Cron, type CronOptions } from './nest/cron.ts';
export { CronExpression } from './nest/cron-expression.ts';

export type KontikiModuleOptions<M extends AnyStateMachine = AnyStateMachine> = ServiceOptions<M>;

export interface KontikiModuleAsyncOptions<M extends AnyStateMachine = AnyStateMachine> {
  /** The modules that export the providers in `inject`. */
  readonly imports?: ModuleMetadata['imports'];
  /** The providers that `useFactory` receives. */
  readonly inject?: FactoryProvider['inject'];
  /** Returns the options of forRoot(). */
  useFactory(...injected: never[]): KontikiModuleOptions<M> | Promise<KontikiModuleOptions<M>>;
}

/** Starts the node without waiting for a cluster, and closes it after the HTTP server. */
export class KontikiModule {
  static forRoot<M extends AnyStateMachine>(options: KontikiModuleOptions<M>): DynamicModule {
    return KontikiModule.forRootAsync({ useFactory: () => options });
  }

  /** Takes the options from other providers, such as a ConfigService. */
  static forRootAsync<M extends AnyStateMachine>(
    options: KontikiModuleAsyncOptions<M>,
  ): DynamicModule {
    if (typeof options?.useFactory !== 'function')
      throw wrongValue('useFactory', options?.useFactory, 'a function that returns the options');
    const token = Symbol('kontiki');
    const { inject = [] } = options;
    const imports = [...(options.imports ?? []), jobsModule(token)];
    const open = async (...injected: unknown[]) => {
      const given = await options.useFactory(...(injected as never[]));
      const service = await openServiceNode(given, nestLogger());
      const warning = versionWarning('NestJS', installedVersion('@nestjs/core'));
      if (warning !== null) service.warn(warning);
      return { ...service, onApplicationShutdown: () => service.node.close() };
    };
    const providers = [
      { provide: KontikiNode, inject: [token], useFactory: ({ node }: ServiceNode) => node },
      { provide: Readiness, inject: [token], useFactory: (own: ServiceNode) => own.readiness },
      { provide: token, inject, useFactory: open },
    ];
    return { module: KontikiModule, global: true, imports, providers, exports: providers };
  }
}

function nestLogger() {
  const logger = new Logger('Kontiki');
  return {
    info: (text: string) => logger.log(text),
    warn: (text: string) => logger.warn(text),
    error: (text: string) => logger.error(text),
  };
}
