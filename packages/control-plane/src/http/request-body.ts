import { badRequest, decodeProtobufBody, type Message, parseExactJson, unsupportedMediaType } from '@berth/api';
import type { RepeatedKeys } from '@berth/registry';
import type { FastifyRequest } from 'fastify';
import type { ApiCall } from './api-call.ts';
import { type BodyText, readBodyText, type TextFormat } from './body-text.ts';
import { bodyBounds, parseJson } from './json-text.ts';
import { largeBytes } from './large-bodies.ts';
import { parseMediaType } from './media-type.ts';
import { stateOf } from './request-state.ts';
import type { ServerParts } from './server-parts.ts';

/** What the body should be: its name for messages, its schema for binary bodies. */
interface ExpectedBody {
  readonly kind: string;
  readonly message: Message<object>;
  /** There is no binary form. */
  readonly jsonOnly?: true;
}

/** A body as plain values, of no known type yet. */
export interface ParsedBody {
  readonly value: unknown;
  readonly repeatedKeys?: RepeatedKeys | undefined;
}

type BodyParser = (call: ApiCall, expected: ExpectedBody) => ParsedBody;

const parsers: Readonly<Record<string, BodyParser>> = {
  'application/json': (call, { kind }) => {
    const { json, repeatedKeys } = textOf(call, 'json');
    return { value: parseJson(json, `the object provided is unrecognized (must be of type ${kind})`), repeatedKeys };
  },
  'application/yaml': (call) => {
    const { json, repeatedKeys } = textOf(call, 'yaml');
    return { value: parseExactJson(json), repeatedKeys };
  },
  'application/vnd.kubernetes.protobuf': (call, { message }) => ({
    value: decodeProtobufBody(message, bodyBytes(call), bodyBounds),
  }),
};

/** Content types of bodies that are objects; also what a 415 lists. */
export const bodyMediaTypes: readonly string[] = Object.keys(parsers);

/**
 * The text of a body that is so large that reading it at once would keep others waiting; undefined when it is no text. What it holds may be parsed
 * at once afterwards.
 */
export async function largeText(server: ServerParts, request: FastifyRequest): Promise<BodyText | undefined> {
  const { body, headers } = request;
  const { type } = parseMediaType(headers['content-type'] ?? 'application/json');
  const format = /^application\/(?:[-\w.]+\+)?yaml$/.test(type)
    ? 'yaml'
    : /^application\/(?:[-\w.]+\+)?json$/.test(type)
      ? 'json'
      : undefined;
  const { length } = body as Buffer;
  const read = format === undefined ? undefined : await server.largeBodies.read(format, body as Buffer<ArrayBuffer>);
  if (read !== undefined) request.body = read.bytes;
  await server.registry.steps.next(length);
  return read?.text;
}

export function isLarge({ body }: FastifyRequest): boolean {
  return Buffer.isBuffer(body) && body.length > largeBytes;
}

/** The text of the body, read beforehand where it is large. */
export function textOf(call: ApiCall, format: TextFormat): BodyText {
  const text = call.largeText ?? readBodyText(format, bodyBytes(call));
  stateOf(call.request).sentJson = text.json;
  return text;
}

export function bodyBytes(call: ApiCall): Uint8Array {
  const { body } = call.request;
  return Buffer.isBuffer(body) ? body : Buffer.alloc(0);
}

/** The body as plain values, of whichever content type. kubectl sends some bodies without one: they are JSON. */
export function parsedBody(call: ApiCall, expected: ExpectedBody): ParsedBody {
  const contentType = call.request.headers['content-type'] ?? '';
  const type = contentType === '' ? 'application/json' : parseMediaType(contentType).type;
  const parse = parsers[type];
  if (parse === undefined || (expected.jsonOnly === true && type.endsWith('protobuf')))
    throw unsupportedMediaType(
      bodyMediaTypes.filter((each) => expected.jsonOnly !== true || !each.endsWith('protobuf')),
    );
  if (bodyBytes(call).length === 0) throw badRequest(`the body must be a ${expected.kind}, it is empty`);
  return parse(call, expected);
}
