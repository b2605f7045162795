// A Nest module that starts the @Cron() jobs after all other modules have started, and drains all jobs of the node
// before any other module is destroyed.

import type { DynamicModule } from '@nestjs/common';
import { ModulesContainer } from '@nestjs/core';
import { invalid } from '../../../core/base/check-options.ts';
import type { ServiceNode } from '../service-node.ts';
import { type CronJob, cronJobsOf } from './cron.ts';

const DRAIN_MS = 20_000;

class KontikiJobsModule {}
class KontikiDrainModule {}

/**
 * The Nest module with the lifecycle hooks that start and drain the jobs.
 * @param service The token of a global provider of the ServiceNode.
 */
export function jobsModule(service: symbol): DynamicModule {
  const hooks = { provide: 'hooks', inject: [service, ModulesContainer], useFactory: hooksOf };
  const drain = { ...hooks, useFactory: drainHookOf };
  const imports = [{ module: KontikiDrainModule, providers: [drain] }];
  return { module: KontikiJobsModule, imports, providers: [hooks] };
}

/** Nest 10 destroys the most distant module first, where later versions begin with the nearest. */
function drainHookOf({ node }: ServiceNode, modules: ModulesContainer): object {
  for (const module of modules.values())
    if (module.metatype === KontikiDrainModule) module.distance = Number.POSITIVE_INFINITY;
  return { onModuleDestroy: () => node.drainJobs() };
}

function hooksOf({ node, drainMs = DRAIN_MS }: ServiceNode, modules: ModulesContainer): object {
  const own = [...modules.values()].filter(({ metatype }) => metatype === KontikiJobsModule);
  // Nest has no hook for the start of a shutdown. It destroys modules in the order of their distance from the root.
  for (const module of own) module.distance = -1;
  return {
    async onApplicationBootstrap(): Promise<void> {
      try {
        const jobs = findJobs(modules);
        if (jobs.length > 0 && own.length > 1)
          throw invalid(
            '@Cron() needs exactly one KontikiModule. Use node.schedule() with several.',
          );
        checkUniqueNames(jobs);
        for (const { name, options, work } of jobs)
          node.schedule(name, { ...options, drainMs: options.drainMs ?? drainMs }, work);
      } catch (error) {
        // Nest calls no shutdown hooks after a failed start.
        await node.close();
        throw error;
      }
    },
    onModuleDestroy: () => node.drainJobs(),
  };
}

function findJobs(modules: ModulesContainer): CronJob[] {
  const wrappers = [...modules.values()].flatMap(({ providers, controllers }) => [
    ...providers.values(),
    ...controllers.values(),
  ]);
  // One instance may be provided under several tokens.
  const jobs = new Map<object, CronJob[]>();
  for (const wrapper of wrappers) {
    const { instance } = wrapper;
    if (typeof instance !== 'object' || instance === null) continue;
    const found = cronJobsOf(instance);
    if (found.length > 0 && (wrapper.isTransient || !wrapper.isDependencyTreeStatic())) {
      throw invalid(
        `${found[0]!.origin} has @Cron(), but its class is request-scoped or transient. Move the method to a singleton provider.`,
      );
    }
    jobs.set(instance, found);
  }
  return [...jobs.values()].flat();
}

function checkUniqueNames(jobs: readonly CronJob[]): void {
  const origins = new Map<string, string>();
  for (const { name, origin } of jobs) {
    if (origins.has(name)) {
      throw invalid(
        `the @Cron() jobs of ${origins.get(name)} and ${origin} are both named ${JSON.stringify(name)}. Give each its own name, and provide each class in one module only.`,
      );
    }
    origins.set(name, origin);
  }
}
