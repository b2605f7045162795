// The command that a user types in another terminal to run this program.

/**
 * The command by which the user can run Kontiki. A package manager puts `kontiki` on the PATH only of the process that it
 * starts.
 */
export function ownCommand(env: Readonly<Partial<Record<string, string>>>): string {
  return env['npm_execpath'] === undefined ? 'kontiki' : 'npx kontiki';
}
