// `kontiki sim` as a command. The simulator itself is loaded when the command runs.

import { buildChoiceParser, buildCommand } from '@stricli/core';
import type { CliContext } from '../terminal/context.ts';
import { flag, option } from '../terminal/flags.ts';
import { parseCount } from '../terminal/values.ts';
import {
  MINUTES_MAX,
  parseNumbers,
  parsePlan,
  parseSeeds,
  parseTime,
  parseWorkers,
  type SimFlags,
  STACKS,
} from './sim-flags.ts';

export const simCommand = buildCommand<SimFlags, [], CliContext>({
  loader: async () => (await import('./sim.ts')).sim,
  parameters: {
    flags: {
      seed: option(parseCount, 'N', 'Run this seed; the last line is the hash of the run'),
      seeds: option(parseSeeds, 'A-B', 'Run these seeds'),
      minutes: option(
        text => parseTime(text, MINUTES_MAX),
        'M',
        'Run seeds for this many minutes [1]',
      ),
      hours: option(
        text => parseTime(text, MINUTES_MAX / 60),
        'H',
        'Run seeds for this many hours (soak test)',
      ),
      workers: {
        kind: 'parsed',
        parse: parseWorkers,
        default: '1',
        placeholder: 'N',
        brief: 'Number of worker processes',
      },
      // The parser sets no default, because a sweep without this flag also runs servers.
      stack: option(
        buildChoiceParser(STACKS),
        STACKS.join('|'),
        `The system under test [${STACKS.join('|')}, default = core]`,
      ),
      plan: option(parsePlan, 'JSON', "Settings instead of the seed's own, or a plan's name"),
      faults: option(parseNumbers, 'N,N', 'With --seed: only these of its faults, or none'),
      operations: option(parseNumbers, 'N,N', 'With --seed: only these of its operations'),
      shrink: flag('With --seed: find the smallest run that fails the same way'),
      twice: flag('Run each seed twice and compare hashes [one seed in 100]'),
      trace: option(String, 'FILE', 'With --seed: write every step of every node as JSON lines'),
      html: option(String, 'FILE', 'With --seed: write a non-linearizable history as HTML'),
      open: flag('With --seed: watch the run in the playground'),
      json: flag('Print the result as JSON'),
    },
  },
  docs: {
    brief: 'Run clusters in virtual time and try to break them',
    fullDescription: [
      'Runs whole clusters, production code on a virtual clock, network and disk, each decided by a',
      'seed: its size, its settings, its load, its faults. The same seed gives the same run.',
      'A sweep without --stack and --plan runs one seed in 16 with whole servers (--plan production).',
      '',
      '  kontiki sim                          as many seeds as fit into a minute',
      '  kontiki sim --seed 312               one seed, with a report if it fails',
      '  kontiki sim --seed 312 --shrink      the smallest run that fails the same way',
      '  kontiki sim --seed 312 --open        the run in your browser, at the point of failure',
      '  kontiki sim --hours 2 --workers 2    a soak test',
      '  kontiki sim --plan all               divide the seeds among all stacks and plans',
      '',
      'Stacks: core (small registers), kv (the key-value store), node (the embedded node).',
      'Plans: usual, yesterday, instances, clients, repair, resize, declared, stored, durable,',
      'migrations, careless, careless-instances, transactions, production, crashes, single-crash,',
      'single-node, single-service, single-server, reused-ids, read-leases, all.',
      '',
      'Exit codes: 0 passed, 1 a violation or another error, 64 usage, 130 interrupted.',
    ].join('\n'),
  },
});
