import { FieldErrorList, invalid } from '@berth/api';
import { queryFlag, queryText } from '@berth/registry';
import { fromHeaderValue } from '../../http/header-text.ts';
import type { ApiCall } from '../api-call.ts';

const nameBytesMax = 128;

/** The field manager of a write: the `fieldManager` parameter, or else the program name from the User-Agent. */
export function fieldManagerOf(call: ApiCall): { readonly name: string; readonly subresource: string } {
  const name = checkedName(queryText(call.query, 'fieldManager') ?? '');
  return { name: name === '' ? programOf(call) : name, subresource: call.path.subresource ?? '' };
}

/** Server-side apply requires an explicit field manager, which owns the applied fields. */
export function applierOf(call: ApiCall): { readonly manager: string; readonly force: boolean } {
  const manager = checkedName(queryText(call.query, 'fieldManager') ?? '');
  if (manager === '')
    throw invalidPatchOptions((errors) => errors.required('fieldManager', 'is required for apply patch'));
  return { manager, force: queryFlag(call.query, 'force') ?? false };
}

export function rejectForce(call: ApiCall): void {
  if (queryText(call.query, 'force') !== undefined)
    throw invalidPatchOptions((errors) => errors.forbidden('force', 'may not be specified for non-apply patch'));
}

function checkedName(name: string): string {
  if (Buffer.byteLength(name) > nameBytesMax)
    throw invalidPatchOptions((errors) => errors.tooLong('fieldManager', nameBytesMax));
  if (/\p{C}/u.test(name))
    throw invalidPatchOptions((errors) =>
      errors.invalid('fieldManager', name, 'should only contain printable characters'),
    );
  return name;
}

function programOf({ request }: ApiCall): string {
  const [program = ''] = fromHeaderValue(request.headers['user-agent'] ?? '').split('/');
  return program.replaceAll(/\p{C}/gu, '').slice(0, nameBytesMax) || 'unknown';
}

function invalidPatchOptions(find: (errors: FieldErrorList) => void): Error {
  const errors = new FieldErrorList();
  find(errors);
  return invalid({ group: 'meta.k8s.io', kind: 'PatchOptions' }, '', errors.errors);
}
