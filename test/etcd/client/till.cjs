// A service that is written for npm's etcd3. It registers itself, waits for the shop to open, and adds to a total
// under a lock, by a read and a write that would lose sales if two processes held the lock at once.

const [library, hosts, name] = process.argv.slice(2);
const { Etcd3, EtcdLockFailedError } = require(library);

const client = new Etcd3({ hosts });
const shop = client.namespace('service/');

async function sell() {
  const entry = await shop
    .if('inside', 'Create', '==', 0)
    .then(shop.put('inside').value(name))
    .commit();
  if (!entry.succeeded) throw new Error('two processes hold the lock');
  await shop.put('total').value((await shop.get('total').number()) + 1);
  await shop.delete().key('inside');
}

async function main() {
  const door = await shop.watch().prefix('door').create();
  const opened = new Promise(resolve => door.on('put', resolve));
  const lease = shop.lease(30);
  await lease.put(`tills/${name}`).value('ready');
  await opened;
  for (let sold = 0; sold < 15;) {
    try {
      await shop.lock('drawer').do(sell);
      sold++;
    } catch (error) {
      if (!(error instanceof EtcdLockFailedError)) throw error;
    }
  }
  await Promise.all([lease.revoke(), door.cancel()]);
  client.close();
}

main();
