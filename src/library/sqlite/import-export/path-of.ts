// Checks an option that names a file.

import { fileURLToPath } from 'node:url';
import { wrongValue } from '../../../core/base/check-options.ts';

export function pathOf(name: string, value: string | URL): string {
  if (value instanceof URL) return fileURLToPath(value);
  if (typeof value === 'string' && value !== '') return value;
  throw wrongValue(name, value, 'the path of a file');
}
