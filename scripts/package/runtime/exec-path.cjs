// The self-contained build's Node runs this first. The loader has started it, so it would take the loader for its own program.

process.execPath = require('node:path').join(__dirname, '../bin/node');
