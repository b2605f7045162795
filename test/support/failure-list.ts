// A Vitest reporter that ends a run with one line for each failure, because CI systems may keep only the end of a log.

import { stripVTControlCharacters } from 'node:util';
import type { Reporter } from 'vitest/node';

const MESSAGE_LENGTH_MAX = 200;

export const failureList: Reporter = {
  onTestRunEnd(modules, unhandledErrors) {
    for (const module of modules) {
      const file = module.relativeModuleId;
      print(file, module.errors());
      for (const suite of module.children.allSuites()) {
        print(`${file} > ${suite.fullName}`, suite.errors());
      }
      for (const test of module.children.allTests('failed')) {
        print(`${file} > ${test.fullName}`, test.result().errors);
      }
    }
    print('outside of any test', unhandledErrors);
  },
};

function print(where: string, [error]: readonly { readonly message: string }[] = []): void {
  if (error === undefined) return;
  const message = stripVTControlCharacters(String(error.message)).replace(/\s+/g, ' ');
  console.error(`FAILED ${where}: ${message.slice(0, MESSAGE_LENGTH_MAX)}`);
}
