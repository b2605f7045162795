// The real machine, with native LMDB.

import { systemHost } from '../../../core/base/system-host.ts';
import type { DatabaseHost } from './host.ts';
import { convert } from './native/convert.ts';
import { NativeRoot } from './native/root.ts';

export const systemDatabaseHost: DatabaseHost = {
  ...systemHost,
  lmdb: { open: (path, options) => new NativeRoot(path, options), convert },
};
