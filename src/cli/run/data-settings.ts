// The flags and variables of `kontiki run` that say what is replicated.

import { plainValue, switchValue } from '../../core/base/variables.ts';
import type { DataSettings } from '../../library/run/data.ts';
import type { Environment } from '../terminal/context.ts';
import { usageError } from '../terminal/report.ts';

export interface DataFlags {
  readonly dir?: string;
  readonly file?: readonly string[];
  readonly ignore?: readonly string[];
  readonly fileOnly: boolean;
  readonly filesFrom?: string;
}

/** A comma in braces belongs to a pattern such as `*.{log,tmp}`. */
const SEPARATOR = /,(?![^{}]*\})|\n/;

export function dataSettingsOf(flags: DataFlags, env: Environment): DataSettings {
  const variable = (name: string) => plainValue(env[name] ?? '') || undefined;
  const list = (given: readonly string[] | undefined, name: string): readonly string[] =>
    given ?? (variable(name) ?? '').split(SEPARATOR).map(plainValue).filter(Boolean);
  const dir = flags.dir ?? variable('KONTIKI_DIR');
  const [files, ignored] = [list(flags.file, 'KONTIKI_FILE'), list(flags.ignore, 'KONTIKI_IGNORE')];
  const filesFrom = flags.filesFrom ?? variable('KONTIKI_FILES_FROM');
  const isConfirmed =
    flags.fileOnly || switchValue('KONTIKI_FILE_ONLY', env['KONTIKI_FILE_ONLY']) === true;
  if (dir !== undefined && isConfirmed)
    throw usageError(
      '--dir replicates the whole folder. Remove --file-only and KONTIKI_FILE_ONLY.',
    );
  if (dir !== undefined) return { dir, files, ignored, filesFrom };
  if (files.length === 0)
    throw usageError("Give --dir the folder with the application's data.", [
      'kontiki run --dir data --file data/app.db --ready /health -- npm start',
    ]);
  if (files.length > 1)
    throw usageError('Several files need --dir, with the folder that contains them.');
  if (ignored.length > 0 || filesFrom !== undefined)
    throw usageError(`${ignored.length > 0 ? '--ignore' : '--files-from'} needs --dir.`);
  return { file: files[0]!, isConfirmed };
}
