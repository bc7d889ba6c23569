import { type DeleteOptions, deleteOptionsMessage, type Kind, resources } from '@berth/api';
import {
  type BodyKind,
  type DeleteRequest,
  deleteRequestOf,
  type Query,
  queryFlag,
  queryInt64,
  queryText,
  readValue,
} from '@berth/registry';
import type { ApiCall } from '../api-call.ts';
import { bodyBytes, parsedBody } from './request-body.ts';

const optionsKind: BodyKind<DeleteOptions> = {
  group: '',
  version: 'v1',
  kind: 'DeleteOptions',
  message: deleteOptionsMessage,
};

/** Kubernetes keeps the pods of these by default, because their API versions are older than its garbage collector. */
const orphaningKinds: readonly Kind[] = [resources.jobs, resources.replicationControllers];
const unsafeOption = 'ignoreStoreReadErrorWithClusterBreakingPotential';
const orphanWarning =
  'child pods are preserved by default when jobs are deleted; set propagationPolicy=Background to remove them or set propagationPolicy=Orphan to suppress this warning';

/** Reads DeleteOptions from the body if there is one, otherwise from the query. */
export function deleteOptions(call: ApiCall): { readonly request: DeleteRequest; readonly dryRun: readonly string[] } {
  const value =
    bodyBytes(call).length > 0 ? withoutVersion(parsedBody(call, optionsKind).value) : fromQuery(call.query);
  const options = readValue(optionsKind, value, { fieldValidation: 'Ignore' });
  if (call.query[unsafeOption] === 'true') call.warn(`${unsafeOption} is ignored: Berth deletes only readable objects`);
  const request = deleteRequestOf(options);
  const dryRun = options.dryRun ?? [];
  if (request.propagation !== undefined || !orphaningKinds.includes(call.kind)) return { request, dryRun };
  if (call.kind.resource === resources.jobs.resource) call.warn(orphanWarning);
  return { request: { ...request, defaultPropagation: 'Orphan' }, dryRun };
}

/** Clients send DeleteOptions with the apiVersion of the object that they delete. */
function withoutVersion(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  const { apiVersion: _version, ...options } = value as Readonly<Record<string, unknown>>;
  return options;
}

function fromQuery(query: Query): DeleteOptions {
  const gracePeriodSeconds = queryInt64(query, 'gracePeriodSeconds');
  const orphanDependents = queryFlag(query, 'orphanDependents');
  const propagationPolicy = queryText(query, 'propagationPolicy');
  return {
    ...(gracePeriodSeconds === undefined ? {} : { gracePeriodSeconds }),
    ...(orphanDependents === undefined ? {} : { orphanDependents }),
    ...(propagationPolicy === undefined ? {} : { propagationPolicy }),
  };
}
