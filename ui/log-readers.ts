// The readers of logs are loaded on demand, also by a page that was opened from a folder. Such a page may load only
// plain scripts, and its worker no file at all. So a script gives the page their source, which the page passes on.

export const LOG_READERS_FILE = 'log-readers.js';
/** The global variable to which the script assigns the source. */
export const LOG_READERS_SOURCE = 'kontikiLogReaders';
