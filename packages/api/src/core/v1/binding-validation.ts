import type { FaultList } from '../../errors/fault-list.ts';
import type { Binding } from './binding.ts';

export function checkBinding({ target }: Binding, errors: FaultList): void {
  if (target === undefined) return;
  if (target.kind !== undefined && target.kind !== 'Node')
    errors.unsupported('target.kind', target.kind, ['Node', '<empty>']);
  if (target.name === undefined || target.name === '') errors.required('target.name');
}
