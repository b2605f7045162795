// Preloaded into the applications of the proof, none of which needs fetch().

globalThis.fetch = () => Promise.reject(new TypeError('the proof runs offline'));
