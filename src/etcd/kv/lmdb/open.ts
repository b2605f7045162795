// Opens a server's database, after converting one of an older format.

import { LmdbBackend, type LmdbOptions } from './backend.ts';
import type { DatabaseHost } from './host.ts';
import { OlderFormat } from './layout.ts';

export type { DatabaseHost };

export async function openDatabase(
  host: DatabaseHost,
  directory: string,
  log: (text: string) => void,
  more: LmdbOptions = {},
): Promise<LmdbBackend> {
  const { lmdb } = host;
  const options = { ...lmdb.options, ...more };
  try {
    return new LmdbBackend(host, directory, options);
  } catch (error) {
    if (!(error instanceof OlderFormat) || lmdb.convert === undefined) throw error;
    await lmdb.convert(host, directory, error.path, log);
    return new LmdbBackend(host, directory, options);
  }
}
