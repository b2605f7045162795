// Loaded into a server. While `<data directory>.stall` exists, its file writes wait, and with `.fail` they fail.
// While `<data directory>.cut` holds a port, it cannot connect to that port.

const fs = require('node:fs');
const net = require('node:net');

const dataDir = /--data-dir[= ](\S+)/.exec(process.argv.join(' '))?.[1];
const fault = name =>
  fs.existsSync(`${dataDir}.${name}`) ? fs.readFileSync(`${dataDir}.${name}`, 'utf8') : null;

for (const name of ['write', 'writev']) {
  const apply = (call, self, args) => {
    if (args[0] <= 2) return call.apply(self, args);
    if (fault('fail') !== null)
      return void setImmediate(args.at(-1), Object.assign(new Error('EIO'), { code: 'EIO' }));
    if (fault('stall') === null) return call.apply(self, args);
    setTimeout(apply, 100, call, self, args);
  };
  fs[name] = new Proxy(fs[name], { apply });
}
require('node:module').syncBuiltinESMExports();

const { connect } = net.Socket.prototype;
net.Socket.prototype.connect = function (...args) {
  if (String(args.flat()[0].port) !== fault('cut')) return connect.apply(this, args);
  const error = Object.assign(new Error('connect EHOSTUNREACH'), { code: 'EHOSTUNREACH' });
  setImmediate(() => this.destroy(error));
  return this;
};
