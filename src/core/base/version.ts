/** The release of Kontiki. A test keeps it equal to the version in package.json, which a bundled service lacks. */
export const VERSION = '0.14.0';
