/** The map entry with the time of the last good backup, in milliseconds since 1970. */
export const LAST_BACKUP = { map: 'kontiki/backups', key: 'last' } as const;
