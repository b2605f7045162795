// The message for data that a later release has written, the same for all formats.
//
// A format begins with its version. A raised version is followed by the first release that reads it, in RELEASE_BYTES
// of ASCII padded with spaces, so that older releases can name the release to start.

export const RELEASE_BYTES = 12;
const RELEASE = /^\d{1,3}\.\d{1,3}\.\d{1,3} *$/;

export interface Versions {
  readonly found: number;
  /** The newest version that this release reads. */
  readonly known: number;
}

/** The message for a newer format. `what` names the file or record; `rest` is the bytes after its version. */
export function newerFormat(
  what: string,
  { found, known }: Versions,
  rest: Uint8Array = new Uint8Array(),
): string {
  const text = String.fromCharCode(...rest.subarray(0, RELEASE_BYTES));
  const release = RELEASE.test(text) ? text.trimEnd() : null;
  return newerData(what, `it has format ${found}, and this release reads up to ${known}`, release);
}

/** `why` is the evidence that the data is newer; `release` is the first release that reads it. */
export function newerData(what: string, why: string, release: string | null = null): string {
  const next =
    release === null ? 'the version that wrote it, or a later one' : `version ${release} or later`;
  return `${what} was written by a newer Kontiki: start ${next}. Nothing is lost: ${why}`;
}
