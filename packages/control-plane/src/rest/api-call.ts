import { type Kind, notAcceptable } from '@berth/api';
import { type Moment, type Query, queryFlag, queryText, type Requester } from '@berth/registry';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { BodyText } from '../http/body-text.ts';
import type { ResourcePath } from '../http/resource-path.ts';
import { negotiateFormat, type ResponseFormat, responseMediaTypes } from '../http/response-format.ts';
import type { HandlerDependencies } from './handler-dependencies.ts';
import type { ReadScope } from './read-scope.ts';
import type { RowObject } from './responses/object-table.ts';
import { acceptAsJson } from './responses/protobuf-response.ts';

/** An authenticated and authorized resource request. */
export interface ApiCall {
  readonly server: HandlerDependencies;
  readonly kind: Kind;
  readonly path: ResourcePath;
  readonly query: Query;
  readonly requester: Requester;
  /** Which objects the request may read, and how far back. */
  readonly scope: ReadScope;
  readonly request: FastifyRequest;
  readonly reply: FastifyReply;
  /** The point in history to read, for a time-travel request. */
  readonly moment?: Moment;
  /** The text of a large body, which was decoded before the call. */
  readonly largeText?: BodyText;
  /** Adds a `Warning` header, which clients print to stderr. */
  warn(message: string): void;
}

/** The response format that the client accepts. Throws 406 if none is supported. */
export function formatOf(call: ApiCall): ResponseFormat {
  const form = negotiateFormat(acceptAsJson(call) ?? call.request.headers.accept);
  if (form === undefined) throw notAcceptable(responseMediaTypes);
  return form;
}

/** Like `formatOf`, for responses that are never a table, such as a Scale. */
export function plainEncodingOf(call: ApiCall): ResponseFormat['encoding'] {
  const form = negotiateFormat(acceptAsJson(call) ?? call.request.headers.accept, { transformed: false });
  if (form === undefined) throw notAcceptable(responseMediaTypes);
  return form.encoding;
}

export function nameOf(call: ApiCall): string {
  const { name } = call.path;
  if (name === undefined) throw new Error(`${call.request.url} names no object`);
  return name;
}

export function includedObject(query: Query): RowObject {
  const asked = queryText(query, 'includeObject');
  if (asked === 'None' || asked === 'Object') return asked;
  return queryFlag(query, 'summary') === true ? 'Summary' : 'Metadata';
}
