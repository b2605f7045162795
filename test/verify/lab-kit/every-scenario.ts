// A program that runs each scenario on Kontiki, plain and harsh, and prints the first failure with exit code 1.

import { runKontiki } from '../../../lab/run.ts';
import { SCENARIOS } from '../../../lab/scenarios/index.ts';

for (const scenario of SCENARIOS) {
  for (const isHarsh of [false, true]) {
    const { failure } = await runKontiki(scenario, { seed: 1, isHarsh });
    if (failure === null) continue;
    console.log(`${scenario.name}${isHarsh ? ' (harsh)' : ''}: ${JSON.stringify(failure)}`);
    process.exit(1);
  }
}
