// A preload for launchers. A message with ports holds back what the process sends to them, and an empty one releases it.

import { Socket } from 'node:net';

let ports = [];
const held = [];
const { _writeGeneric: write } = Socket.prototype;

Socket.prototype._writeGeneric = function (...args) {
  if (!ports.some(port => port === this.remotePort || port === this.localPort))
    write.apply(this, args);
  else held.push(() => this.destroyed || this._writeGeneric(...args));
};

process.on('message', cut => {
  ports = cut;
  for (const send of held.splice(0)) send();
});
process.channel?.unref();
