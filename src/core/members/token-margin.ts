// The distance that a new cluster keeps from the fencing tokens of an earlier one.

/** Covers the fencing tokens that another cluster issued after the last one that is known. */
export const TOKEN_MARGIN = 1_000_000;
