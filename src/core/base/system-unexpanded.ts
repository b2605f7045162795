// Refuses a path with a `~` or a variable that only a shell would expand. Env files, units and the exec form of an image
// pass both on, and the data would go into a folder of that name.

import { existsSync } from 'node:fs';
import { invalid, mayHavePassword } from './check-options.ts';

const HOME = /^~[\w.-]*(?=[/\\]|$)/;
/** As a shell, Kubernetes or Windows writes it. A lower-case `a$b` within a name is too likely to be meant. */
const VARIABLE =
  /\$\{[^}]*\}|\$\(\w+\)|\$[A-Z_]\w*|(?<=^|[/\\])\$[a-z]\w*|(?<=^|[/\\])%[A-Z_a-z]\w+%/g;

/**
 * Throws INVALID_OPTION if a path has a `~` or a variable that no shell has expanded. `name` is the flag, variable or option
 * that has the path.
 */
export function checkExpanded(name: string, path: string): void {
  const shown = mayHavePassword(path) ? name : `${name} ${path}`;
  if (HOME.test(path))
    throw invalid(
      `${shown} begins with ~, which no shell has expanded. Write the absolute path. If the data is in a folder that is really named ~, begin with ./~ instead.`,
    );
  if (path.search(VARIABLE) >= 0)
    throw invalid(
      `${shown} has a variable that no shell has expanded. Write its value. If a folder with that literal name has data, first move it there.`,
    );
}

/**
 * As checkExpanded(), for a path that only Kontiki uses. It passes if the folder of that literal name exists, because that
 * may have the data.
 */
export function checkExpandedOrFound(name: string, path: string): void {
  const last = path.matchAll(VARIABLE).toArray().at(-1) ?? HOME.exec(path);
  if (last === null) return;
  const end = last.index + last[0].length;
  const literal = path.slice(0, end) + path.slice(end).split(/[/\\]/)[0];
  if (!existsSync(literal)) checkExpanded(name, path);
}
