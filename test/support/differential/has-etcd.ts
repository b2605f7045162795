import { hasProgram } from '../requirements.ts';

export function hasEtcd(): boolean {
  return hasProgram('etcd');
}
