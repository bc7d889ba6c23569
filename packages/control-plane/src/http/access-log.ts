import type { FastifyRequest } from 'fastify';
import { stateOf } from './request-state.ts';

/** Paths, names and agents are whatever the client writes: so many characters of each are kept. */
const textLengthMax = 200;
/** The same of what webhooks and policies want to have noted. */
const notesMax = 20;
const noteLengthMax = 2_000;

/**
 * One line per request: who did what to which object, and what came of it. Reads at `debug`, as are those whom nobody knows, changes at
 * `info`, failures of the server at `error`. Bodies are never logged.
 */
export function logAccess(request: FastifyRequest, code: number, elapsedMs: number): void {
  const { impersonator, notes, requester, target } = stateOf(request);
  const { verb, path, resource } = target.attributes;
  const entry = {
    user: requester?.user,
    ...(impersonator === undefined ? {} : { impersonatedBy: impersonator.user }),
    verb,
    ...(resource === undefined
      ? { path: cut(path) }
      : { resource: cut(resourceText(resource)), namespace: cut(resource.namespace), name: cut(resource.name) }),
    code,
    ms: Math.round(elapsedMs * 10) / 10,
    agent: cut(request.headers['user-agent']),
    from: request.ip,
    ...(notes.size === 0 ? {} : { notes: notesText(notes) }),
  };
  if (code >= 500 && code !== 501) request.log.error(entry, 'request failed');
  else if (target.kind === 'mutating' && code !== 401) request.log.info(entry, 'request');
  else request.log.debug(entry, 'request');
}

/** As many, and as much of each, as a line of a log takes. */
export function notesText(notes: ReadonlyMap<string, string>): Readonly<Record<string, string | undefined>> {
  return Object.fromEntries([...notes].slice(0, notesMax).map(([key, value]) => [key, value.slice(0, noteLengthMax)]));
}

function cut(text: string | undefined): string | undefined {
  return text === undefined || text.length <= textLengthMax ? text : `${text.slice(0, textLengthMax)}…`;
}

function resourceText({ group, plural, subresource }: { group: string; plural: string; subresource?: string }): string {
  const kind = group === '' ? plural : `${plural}.${group}`;
  return subresource === undefined ? kind : `${kind}/${subresource}`;
}
