// The check of Node's version at the start of the library and of the command. npm only warns about `engines`.

import { invalid } from './check-options.ts';

/** The oldest supported version of Node. A test keeps it equal to `engines` in package.json. */
export const NODE_MIN = '26.9';

/** Says what to do if this Node is too old. Bun and Deno report the version of Node that they imitate, so they pass. */
export function nodeVersionProblem(): string | undefined {
  const { versions } = process;
  if ('bun' in versions || 'deno' in versions) return undefined;
  const [major = 0, minor = 0] = versions.node.split('.').map(Number);
  const [majorMin = 0, minorMin = 0] = NODE_MIN.split('.').map(Number);
  if (major > majorMin || (major === majorMin && minor >= minorMin)) return undefined;
  return `Kontiki needs Node ${NODE_MIN} or newer, but this is Node ${versions.node}. Upgrade Node, or the base image to node:${majorMin}.`;
}

export function checkNodeVersion(): void {
  const problem = nodeVersionProblem();
  if (problem !== undefined) throw invalid(problem);
}
