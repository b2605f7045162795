// Rule `outside-links`: the places outside --dir to which a link may lead. All paths are absolute, normalized and without links.

export interface Mount {
  readonly path: string;
  /** As Linux names the file system. */
  readonly type: string;
}

const NETWORK_TYPES =
  /^(nfs4?|cifs|smb3|ceph|afs|lustre|beegfs|gpfs|gfs2|ocfs2|fuse\.(ceph-fuse|glusterfs|juicefs|sshfs|s3fs|gcsfuse))$/;

/** @param mounts In the order in which they were mounted, so a later one hides an earlier one. */
export function isOnNetwork(path: string, mounts: readonly Mount[]): boolean {
  const around = mounts.filter(mount => isWithin(path, mount.path));
  const innermost = around.toSorted((a, b) => a.path.length - b.path.length).at(-1);
  return innermost !== undefined && NETWORK_TYPES.test(innermost.type);
}

/**
 * Whether the application's code may be at `path`. That is the working directory without its subfolder that holds --dir, where
 * the launcher's folder and further data lie. The root, which is the default of containers and services, says nothing.
 */
export function mayBeCode(path: string, workingDirectory: string, dir: string): boolean {
  if (workingDirectory === '/' || !isWithin(path, workingDirectory)) return false;
  if (isWithin(dir, path)) return false;
  const [top] = path.slice(workingDirectory.length + 1).split('/');
  return !isWithin(dir, `${workingDirectory}/${top}`);
}

/** Whether `path` is `folder` or lies below it. */
export function isWithin(path: string, folder: string): boolean {
  return folder === '/' || path === folder || path.startsWith(`${folder}/`);
}
