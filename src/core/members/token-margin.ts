// The distance that a new cluster keeps from the fencing tokens of an earlier one.

/** The margin that is added to the last known fencing token. It covers those that another cluster has issued since. */
export const TOKEN_MARGIN = 1_000_000;
