import { isAbsolute, relative, sep } from 'node:path';

/** Whether `path` is `parent` or lies below it. Follows no links. */
export function isInside(path: string, parent: string): boolean {
  const way = relative(parent, path);
  return way.split(sep)[0] !== '..' && !isAbsolute(way);
}
