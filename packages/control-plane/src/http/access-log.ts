import type { FastifyRequest } from 'fastify';
import { stateOf } from './request-state.ts';

/** Paths, names and user agents come from the client, so they are truncated to this length. */
const textLengthMax = 200;
/** The limits for audit annotations from webhooks and policies. */
const notesMax = 20;
const noteLengthMax = 2_000;

/**
 * Logs one line per request. Reads and unauthenticated requests are logged at `debug`, writes at `info`, and server
 * errors at `error`. Bodies are never logged.
 */
export function logAccess(request: FastifyRequest, code: number, elapsedMs: number): void {
  const { impersonator, auditAnnotations, requester, target } = stateOf(request);
  if (target.kind !== 'mutating' && code < 500 && request.log.level === 'info') return;
  const { verb, path, resource } = target.attributes;
  const entry = {
    user: requester?.user,
    ...(impersonator === undefined ? {} : { impersonatedBy: impersonator.user }),
    verb,
    ...(resource === undefined
      ? { path: truncate(path) }
      : {
          resource: truncate(resourceText(resource)),
          namespace: truncate(resource.namespace),
          name: truncate(resource.name),
        }),
    code,
    ms: Math.round(elapsedMs * 10) / 10,
    agent: truncate(request.headers['user-agent']),
    from: request.ip,
    ...(auditAnnotations.size === 0 ? {} : { notes: annotationsText(auditAnnotations) }),
  };
  if (code >= 500 && code !== 501) request.log.error(entry, 'request failed');
  else if (target.kind === 'mutating' && code !== 401) request.log.info(entry, 'request');
  else request.log.debug(entry, 'request');
}

/** Truncates audit annotations in number and length to fit a log line. */
export function annotationsText(
  auditAnnotations: ReadonlyMap<string, string>,
): Readonly<Record<string, string | undefined>> {
  return Object.fromEntries(
    [...auditAnnotations].slice(0, notesMax).map(([key, value]) => [key, value.slice(0, noteLengthMax)]),
  );
}

function truncate(text: string | undefined): string | undefined {
  return text === undefined || text.length <= textLengthMax ? text : `${text.slice(0, textLengthMax)}…`;
}

function resourceText({ group, plural, subresource }: { group: string; plural: string; subresource?: string }): string {
  const kind = group === '' ? plural : `${plural}.${group}`;
  return subresource === undefined ? kind : `${kind}/${subresource}`;
}
