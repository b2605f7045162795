// The first byte of the commands that compare the members' stores (corruption/store-check.ts).

/** The first byte of the commands that compare the members' stores, and change nothing in them. JSON follows the byte. */
export const CHECK_TAG = 0x8f;
