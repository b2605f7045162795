// The paths and headers of the sign-in at an admin port. The console's page imports them too.

/** The header of a refusal that has a challenge. */
export const CHALLENGE_HEADER = 'x-kontiki-challenge';
/** The challenge, and a proof in hex for each secret, separated by spaces. */
export const PROOF_HEADER = 'x-kontiki-proof';
/** The challenge, the expiry of a link, and the proof in hex with that link's key, separated by spaces. */
export const LINK_HEADER = 'x-kontiki-link';
/** The path that answers a proof with a token for the browser. */
export const TOKEN_PATH = '_api/token';
