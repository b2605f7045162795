// Rule `data-kind`: a cluster replicates either a single file or a folder. Its pointer says which, and a launcher with the other flag is
// refused. The node's data lies beside the path that the flag names, so a launcher first decides where that data is.

export type DataKind = 'none' | 'file' | 'folder';

/** The folder `*.kontiki` of a launcher with another path. */
export interface NearbyFolder {
  readonly path: string;
  /** `inside` is within this launcher's --dir. `around` belongs to a --dir that contains this launcher's --file. */
  readonly place: 'inside' | 'beside' | 'around';
  /** These two are from its record. */
  readonly isFolder: boolean;
  readonly cluster: number;
  readonly hasNode: boolean;
  /** With --dir: it is named after one of this launcher's databases. */
  readonly isNamed: boolean;
  /** The single file after which it is named is there, or its ready copy. */
  readonly hasFile: boolean;
}

export interface HomeFacts {
  readonly hasDir: boolean;
  /** Whether this launcher's own folder exists. */
  readonly hasOwn: boolean;
  /** Whether the node's data belongs in that folder, as it does without --data-dir. */
  readonly keepsNode: boolean;
  readonly nearby: readonly NearbyFolder[];
}

/**
 * The decision about the folder in which a launcher opens its node. `own`: the launcher uses its own folder, and creates it
 * if necessary. `earlier`: the node opens in that folder, which becomes the launcher's own if the pointer allows this flag.
 * The others are refusals.
 */
export type Home =
  | { readonly kind: 'own' }
  | {
      readonly kind: 'earlier' | 'wouldReplicate' | 'wouldStartEmpty' | 'needsDir';
      readonly folder: string;
    };

export const MOVE_RECIPE = 'docs/reference/run.md#from-one-file-to-a-folder';

/** The reason why a launcher can't run the application on the cluster's data, with the step. Null if it can. */
export function refusalOf(stored: DataKind, hasDir: boolean): string | null {
  if (stored === 'folder' && !hasDir)
    return 'the cluster replicates a folder, so --file alone would lose the other files. Start this node with --dir.';
  if (stored === 'file' && hasDir)
    return `the cluster replicates one file, so --dir can't open it. Start this node with --file-only and its earlier --file. The move to a folder needs a new cluster (${MOVE_RECIPE}).`;
  return null;
}

/** Like refusalOf(), for a backup that empty members are about to restore. */
export function backupRefusalOf(stored: DataKind, hasDir: boolean): string | null {
  if (stored === 'folder' && !hasDir)
    return 'the backup location has the backups of a cluster with a folder, so --file alone would lose the other files. To restore them, start the nodes with --dir. To begin a new cluster with one file, give them a new backup location.';
  if (stored === 'file' && hasDir)
    return `the backup location has the backups of a cluster with one file, so --dir can't restore them. To restore them, start the nodes with --file-only and the earlier --file. To begin a new cluster with a folder, give them a new backup location (${MOVE_RECIPE}).`;
  return null;
}

/**
 * Decides in which folder the launcher opens its node, or refuses to start. A node that starts empty beside its own data
 * could bootstrap a cluster with an empty database.
 */
export function homeOf(facts: HomeFacts): Home {
  return facts.hasDir ? homeWithDir(facts) : homeWithFile(facts);
}

/** The folder of a launcher that has had data in a cluster with the other flag. */
export type OtherFolder = Pick<NearbyFolder, 'path' | 'cluster' | 'isNamed'>;

export interface PeerAnswer {
  readonly address: string;
  /** 0 if the peer is empty. */
  readonly cluster: number;
}

/**
 * The folder whose cluster answers at a peer's address. An empty node would replace this machine's member in that cluster, and
 * be refused only afterwards.
 * @param ownCluster From the record in the launcher's own folder. A cluster that has gained its folder under 0.13 is in both.
 */
export function runningCluster(
  others: readonly OtherFolder[],
  ownCluster: number,
  answers: readonly PeerAnswer[],
): { readonly folder: string; readonly address: string } | null {
  for (const { address, cluster } of answers) {
    const other = others.find(one => one.cluster === cluster && cluster !== ownCluster);
    if (other !== undefined) return { folder: other.path, address };
  }
  return null;
}

/**
 * The folder whose database an application would hide with an empty one, if it started now. Only the cluster knows that no member
 * has files, so this is decided last.
 * @param isSeparate The user has said that this is another application.
 */
export function hiddenFolder(
  others: readonly OtherFolder[],
  stored: DataKind,
  isSeparate: boolean,
): string | null {
  if (stored !== 'none' || isSeparate) return null;
  return others.find(one => one.isNamed)?.path ?? null;
}

export function hasHadFolder({ isFolder, cluster }: NearbyFolder): boolean {
  return isFolder && cluster !== 0;
}

/** A member that was down while its cluster gained a folder under 0.13 still has the launcher's folder of its file. */
function homeWithDir({ hasOwn, keepsNode, nearby }: HomeFacts): Home {
  const ofFiles = nearby.filter(one => !one.isFolder);
  const inside = ofFiles.filter(one => one.place === 'inside');
  const beside = ofFiles.filter(one => one.place === 'beside' && one.hasNode && keepsNode);
  const named = [...inside, ...beside].filter(one => one.isNamed);
  if (!hasOwn && named.length === 1 && inside.every(one => one === named[0]))
    return { kind: 'earlier', folder: named[0]!.path };
  if (inside.length > 0) return { kind: 'wouldReplicate', folder: inside[0]!.path };
  if (!hasOwn && beside.length > 0) return { kind: 'wouldStartEmpty', folder: beside[0]!.path };
  return { kind: 'own' };
}

/**
 * 0.13 has renamed the launcher's folder after --dir before it asked the cluster, and has left the record of a single file in it.
 * A node that has joined with an empty disk and --dir has a record without a cluster, because it was refused.
 */
function homeWithFile({ hasOwn, keepsNode, nearby }: HomeFacts): Home {
  if (hasOwn) return { kind: 'own' };
  const mayHaveNode = (one: NearbyFolder): boolean => one.hasNode && keepsNode;
  const around = nearby.find(
    one => one.place === 'around' && (one.cluster !== 0 || mayHaveNode(one)),
  );
  if (around !== undefined)
    return { kind: hasHadFolder(around) ? 'needsDir' : 'earlier', folder: around.path };
  const beside = nearby.filter(one => one.place === 'beside' && mayHaveNode(one));
  const renamed = beside.filter(one => !one.isFolder && one.cluster !== 0 && !one.hasFile);
  const refused = beside.filter(one => one.isFolder && one.cluster === 0);
  const [first, second] = renamed.length > 0 ? renamed : refused;
  if (first !== undefined)
    return { kind: second === undefined ? 'earlier' : 'wouldStartEmpty', folder: first.path };
  const ofFolder = nearby.find(one => keepsNode && hasHadFolder(one));
  return ofFolder === undefined ? { kind: 'own' } : { kind: 'needsDir', folder: ofFolder.path };
}
