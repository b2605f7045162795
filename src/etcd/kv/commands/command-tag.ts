/** The first byte of a log command. The numbers are stored in logs and must never change. */
export const CommandTag = {
  PUT: 1,
  DELETE_RANGE: 2,
  TXN: 3,
  COMPACT: 4,
  LEASE_GRANT: 5,
  LEASE_REVOKE: 6,
  LEASE_RENEW: 7,
  LEASE_CLOCK: 8,
  LEASE_EXPIRE: 9,
  APPEND: 10,
} as const;
export type CommandTag = (typeof CommandTag)[keyof typeof CommandTag];
