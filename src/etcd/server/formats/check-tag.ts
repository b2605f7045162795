// The first byte of the commands that compare the members' stores (corruption/store-check.ts).

/** These commands change nothing in the store. JSON follows the byte. */
export const CHECK_TAG = 0x8f;
