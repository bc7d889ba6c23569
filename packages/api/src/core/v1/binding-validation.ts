import type { FieldErrorList } from '../../errors/field-error-list.ts';
import type { Binding } from './binding.ts';

export function checkBinding({ target }: Binding, errors: FieldErrorList): void {
  if (target === undefined) return;
  if (target.kind !== undefined && target.kind !== 'Node')
    errors.unsupported('target.kind', target.kind, ['Node', '<empty>']);
  if (target.name === undefined || target.name === '') errors.required('target.name');
}
