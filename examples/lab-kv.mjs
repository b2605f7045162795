// A put/get/append service on the interface of MIT's 6.824 labs: Start() hands a command to Raft, and an ApplyMsg
// delivers each committed one. Clock, network and disks are in memory, so every run prints the same.
//   node examples/lab-kv.mjs

const { DEFAULTS, NO_NODE, ORIGIN, Raft } = await import('kontiki/raft').catch(error => {
  if (error.code !== 'ERR_MODULE_NOT_FOUND') throw error;
  console.error('Kontiki is not built. Run `npm run build` in the clone, and try again.');
  process.exit(1);
});

const voters = [1, 2, 3];
const network = [];
const cutOff = new Set();

/** The lab's Raft peer, as a driver of kontiki/raft. */
class Peer {
  #batches = 0;

  constructor(id, onApplyMsg) {
    const config = { voters, outgoing: [], learners: [], learnersNext: [] };
    const hardState = { currentTerm: 0, votedFor: NO_NODE, commitIndex: 0 };
    const state = { hardState, snapshot: { last: ORIGIN, config, configIndex: 0 }, entries: [] };
    // A real driver passes Math.random. Here the lowest id times out first.
    this.raft = new Raft({ ...DEFAULTS, id, random: () => id / 4 }, state, 0);
    this.onApplyMsg = onApplyMsg;
  }

  /** Start(): returns at once. The command is committed at this index, or never. */
  start(command) {
    // A follower would forward the command. In the lab, the client looks for the leader.
    if (!this.raft.isLeader) return { isLeader: false };
    const data = Buffer.from(JSON.stringify(command));
    const proposals = [{ kind: 'command', data, session: 0, sequence: 0 }];
    const [{ first }] = this.step({ kind: 'propose', batch: ++this.#batches, proposals });
    return { ...first, isLeader: first !== null };
  }

  /** Steps one input, performs its effects, and returns the receipts of proposals. */
  step(input) {
    const receipts = [];
    this.raft.step(input);
    for (let ready = this.raft.ready(); ready; ready = this.raft.ready()) {
      if (ready.halt) throw new Error(ready.halt.kind);
      receipts.push(...ready.receipts);
      network.push(...ready.messages);
      // The lab's persist() belongs here: save ready.hardState and ready.entries.
      network.push(...ready.afterPersist);
      this.raft.step({ kind: 'persisted', ready: ready.number });
      for (const { kind, index, term, data } of ready.committed) {
        const commandValid = kind === 'command';
        const command = commandValid ? JSON.parse(Buffer.from(data).toString()) : null;
        this.onApplyMsg({ commandValid, command, index, term });
        this.raft.step({ kind: 'applied', index });
      }
    }
    return receipts;
  }
}

class KvServer {
  values = new Map();
  /** The last request of each client and its result, so that a retry is not applied again (§8). */
  #last = new Map();
  #waiting = new Map();

  constructor(id) {
    this.id = id;
    this.peer = new Peer(id, message => this.#apply(message));
  }

  /** Calls `reply` once the command is applied. Returns false if this server is not the leader. */
  request(command, reply) {
    const { index, term, isLeader } = this.peer.start(command);
    if (!isLeader) return false;
    console.log(`server ${this.id}: Start(${command.op}) returns index ${index}, term ${term}`);
    this.#waiting.set(index, { term, reply });
    return true;
  }

  #apply({ commandValid, command, index, term }) {
    const result = commandValid ? this.#execute(command) : undefined;
    const waiter = this.#waiting.get(index);
    if (waiter === undefined) return;
    this.#waiting.delete(index);
    if (waiter.term === term) waiter.reply(result);
    else
      console.log(
        `server ${this.id}: ApplyMsg ${index} has term ${term}, so its own entry was replaced`,
      );
  }

  #execute({ client, sequence, op, key, value }) {
    const last = this.#last.get(client);
    if (last !== undefined && sequence <= last.sequence) return last.result;
    if (op === 'put') this.values.set(key, value);
    if (op === 'append') this.values.set(key, (this.values.get(key) ?? '') + value);
    const result = this.values.get(key) ?? '';
    this.#last.set(client, { sequence, result });
    return result;
  }
}

const servers = voters.map(id => new KvServer(id));

/** Advances the clocks, and delivers the messages that the network lets through. */
function run(ticks) {
  for (let i = 0; i < ticks; i++) {
    for (const { peer } of servers) peer.step({ kind: 'tick' });
    for (let message = network.shift(); message; message = network.shift()) {
      if (cutOff.has(message.from) || cutOff.has(message.to)) continue;
      servers[message.to - 1].peer.step({ kind: 'receive', message });
    }
  }
}

let sequence = 0;

/** The lab's clerk: sends the same request to one server after another, until one replies. */
function call(op, key, value) {
  const command = { client: 1, sequence: ++sequence, op, key, value };
  const replies = [];
  for (let i = 0; replies.length === 0; i++) {
    const isStarted = servers[i % servers.length].request(command, result => replies.push(result));
    run(isStarted ? 30 : 1);
  }
  return replies[0];
}

call('put', 'greeting', 'hello');
console.log('server 1 is cut off');
cutOff.add(1);
call('append', 'greeting', ', world');
console.log('server 1 is back');
cutOff.clear();
run(30);
console.log(call('get', 'greeting'));
