// The reporter of `npm test`. It prints failures and totals, and no line for a file that passes. Unlike Vitest's
// `minimal` reporter, it keeps the progress display in a terminal.

import type { TestModule } from 'vitest/node';
import { DefaultReporter } from 'vitest/node';

export class FailuresOnly extends DefaultReporter {
  constructor() {
    super({ silent: 'passed-only' });
  }

  protected override printTestModule(module: TestModule): void {
    if (module.state() === 'failed') super.printTestModule(module);
  }
}
