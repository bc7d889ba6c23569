import { ApiError } from '../errors/api-error.ts';
import { printPath } from './fields-v1.ts';
import type { Conflict } from './ownership.ts';

/** The 409 error that lists every conflicting field and its manager. */
export function applyConflict(conflicts: readonly Conflict[]): ApiError {
  const all = conflicts.map(({ owner, path }) => ({ holder: managerText(owner), field: printPath(path) }));
  const [only] = all;
  const byHolder = Map.groupBy(all, ({ holder }) => holder);
  const lines = [...byHolder]
    .toSorted(([one], [other]) => (one < other ? -1 : 1))
    .flatMap(([holder, fields]) => [`conflicts with ${holder}:`, ...fields.map(({ field }) => `- ${field}`)]);
  const message =
    all.length === 1 && only !== undefined
      ? `Apply failed with 1 conflict: conflict with ${only.holder}: ${only.field}`
      : `Apply failed with ${all.length} conflicts: ${lines.join('\n')}`;
  const causes = all.map(({ holder, field }) => ({
    reason: 'FieldManagerConflict',
    message: `conflict with ${holder}`,
    field,
  }));
  return new ApiError('Conflict', message, { causes });
}

function managerText({ name, subresource, operation, apiVersion, time }: Conflict['owner']): string {
  const through = subresource === '' ? '' : ` with subresource ${JSON.stringify(subresource)}`;
  if (operation === 'Apply') return `${JSON.stringify(name)}${through}`;
  return `${JSON.stringify(name)}${through} using ${apiVersion}${time === undefined ? '' : ` at ${time}`}`;
}
