// The names of settings, commands and members in messages. The server has its own (etcd/config/wording.ts).

/** The wording that differs between the messages of the library and of the server. */
export interface Wording {
  nameOf(id: number): string;
  /** The setting that lists the initial members. */
  readonly list: string;
  /** Completes "its list declares it, so ...". */
  readonly admits: string;
  /** The advice for a node that the running cluster does not list. */
  add(id: number): string;
  /** The advice for a node that has lost its data and does not ask to rejoin. */
  replace(id: number): string;
  /** The advice for an empty node that asks to rejoin, but that the others can't re-add automatically. */
  readonly takeBack?: string;
  /** What else a pending member may need in order to join. */
  readonly ifExpected?: string;
  /** The advice on how to bring a removed node back. */
  readonly afterRemoval: string;
  /** The instructions for rejoining with an empty directory. */
  readonly rejoining: string;
  /** The call or command that makes one member's data a new cluster. */
  readonly recovery: string;
  /** The advice for an empty initial member whose peers have another cluster id. */
  readonly otherClusterId?: string;
  /** The advice for empty initial members, of which this one has an unexpected id. */
  otherMemberId?(id: number): string;
  /** The setting for the backup location. */
  readonly backups: string;
  /** The setting that turns the restore at an empty start off. */
  readonly noRestore: string;
  /** The setting that refuses to start an empty cluster. */
  readonly refuseEmpty: string;
  /** The setting that chooses a backup, with this value. */
  restoreFrom(id: string): string;
  /** The setting that ignores clusters in the backup location, with these values. */
  ignoreClusters(clusters: readonly number[]): string;
  readonly rehearsal: string;
  /** The setting that names a cluster. */
  readonly token: string;
  clusterName(cluster: number): string;
}

/** Words for applications that embed a node. */
export const LIBRARY_WORDING: Wording = {
  nameOf: id => `node ${id}`,
  list: '`peers`',
  admits: 'the leader adds it',
  add: id => `Add it with members.add(${id}) on one of them`,
  replace: id => `Call members.replace(${id}) on another node: it then rejoins as a new replica`,
  afterRemoval:
    'To bring it back, empty its data directory, start it with `join: true`, and add it',
  rejoining: 'start it with `rejoin: true`',
  recovery: 'recoverCluster()',
  backups: '`backups`',
  noRestore: '`restore: false`',
  refuseEmpty: '`refuseEmptyCluster`',
  restoreFrom: id => `\`backups.restoreFrom: '${id}'\``,
  ignoreClusters: clusters => `\`backups.ignoreClusters: [${clusters.join(', ')}]\``,
  rehearsal: '`backups.rehearsal`',
  token: '`clusterId`',
  clusterName: String,
};
