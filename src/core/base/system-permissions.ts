// Node's permission model (`node --permission`).

/** The code of the errors that the model causes. */
export const ACCESS_DENIED = 'ERR_ACCESS_DENIED';

/**
 * Whether this process runs under Node's permission model. A worker must then inherit `execArgv` and `env`. With its own, it
 * would run without the process's limits.
 */
export function hasPermissionModel(): boolean {
  return process.permission !== undefined;
}
