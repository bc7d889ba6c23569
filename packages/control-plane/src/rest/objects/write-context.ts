import { ApiError, resources } from '@berth/api';
import { queryText, type WriteContext } from '@berth/registry';
import { stateOf } from '../../http/request-state.ts';
import type { ApiCall } from '../api-call.ts';
import { bodyBytes } from '../bodies/request-body.ts';
import { fieldManagerOf } from './field-manager.ts';

const fieldValidations = ['Ignore', 'Warn', 'Strict'] as const;
/** The store keeps at most 256 bytes with a revision. */
const causeLengthMax = 200;

/** Builds the write options from the query. `bodyDryRun` comes from DeleteOptions. */
export function writeContext(call: ApiCall, bodyDryRun: readonly string[] = []): WriteContext {
  const { query, requester } = call;
  const asked = [query['dryRun'] ?? [], bodyDryRun].flat().filter((value) => value !== '');
  const unknown = asked.find((value) => value !== 'All');
  if (unknown !== undefined) throw unsupported('dryRun', unknown, ['All']);
  const validation = queryText(query, 'fieldValidation') ?? 'Warn';
  const fieldValidation = fieldValidations.find((known) => known === validation);
  if (fieldValidation === undefined) throw unsupported('fieldValidation', validation, fieldValidations);
  return {
    requester,
    cause: userCause(requester),
    ...(requester.fence && { fence: requester.fence }),
    fieldManager: fieldManagerOf(call),
    dryRun: asked.length > 0,
    fieldValidation,
    sentBytes: bodyBytes(call).length,
    beforeStoring: (bytes) => countWrite(call, bytes),
    warn: (message) => call.warn(message),
    annotate: (key, value) => void stateOf(call.request).auditAnnotations.set(key, value),
    onWebhookWait: (fromMs, toMs) => void stateOf(call.request).waits.push({ fromMs, toMs }),
  };
}

export function userCause(requester: WriteContext['requester']): string {
  return `user:${requester.user.replaceAll(/[^\x20-\x7e]/g, '?').slice(0, causeLengthMax)}`;
}

/** Only writes that a RoleBinding allows are limited: a user with rights in the whole cluster is trusted with its history. */
function countWrite({ kind, path, request, server }: ApiCall, bytes: number): void {
  const { decision, holder, target } = stateOf(request);
  const namespace = target.attributes.resource?.namespace;
  if (decision?.isNamespaced !== true || holder?.isExempt === true || namespace === undefined) return;
  const isDeletion = request.method === 'DELETE' || path.subresource === 'eviction';
  server.shares.countWrite(namespace, bytes, { isDeletion, isLease: kind.resource === resources.leases.resource });
}

function unsupported(field: string, value: string, supported: readonly string[]): ApiError {
  const list = supported.map((text) => JSON.stringify(text)).join(', ');
  const message = `Unsupported value: ${JSON.stringify(value)}: supported values: ${list}`;
  return new ApiError('Invalid', `${field}: ${message}`, {
    causes: [{ reason: 'FieldValueNotSupported', message, field }],
  });
}
