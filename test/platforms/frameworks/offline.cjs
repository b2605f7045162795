// Preloaded into the applications of the proof, none of which needs fetch().

Object.assign(globalThis, { fetch: () => Promise.reject(new TypeError('the proof runs offline')) });
