import { badRequest, decodeProtobufBody, type Message, unsupportedMediaType } from '@berth/api';
import { parseExactJson } from '@berth/api/basics';
import { type BodyKind, type RepeatedKeys, readValue, type Strictness } from '@berth/registry';
import type { FastifyRequest } from 'fastify';
import { type BodyText, readBodyText, type TextFormat } from '../../http/body-text.ts';
import { bodyBounds, parseJson } from '../../http/json-text.ts';
import { parseMediaType } from '../../http/media-type.ts';
import { stateOf } from '../../http/request-state.ts';
import type { ApiCall } from '../api-call.ts';
import type { HandlerDependencies } from '../handler-dependencies.ts';
import { largeBytes } from './large-bodies.ts';

/** The expected type of a body: its name for error messages, and its schema for protobuf. */
interface ExpectedBody {
  readonly kind: string;
  readonly message: Message<object>;
  /** The type has no protobuf encoding. */
  readonly jsonOnly?: true;
}

/** A parsed body that has not been validated yet. */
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

/** The supported content types for objects, which a 415 response lists. */
export const bodyMediaTypes: readonly string[] = Object.keys(parsers);

/**
 * Decodes a large JSON or YAML body in the worker thread. Resolves to undefined for other formats. The result is safe
 * to parse on the main thread.
 */
export async function largeText(server: HandlerDependencies, request: FastifyRequest): Promise<BodyText | undefined> {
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

/** The body as JSON text. A large body has already been decoded. */
export function textOf(call: ApiCall, format: TextFormat): BodyText {
  const text = call.largeText ?? readBodyText(format, bodyBytes(call));
  stateOf(call.request).sentJson = text.json;
  return text;
}

export function bodyBytes(call: ApiCall): Uint8Array {
  const { body } = call.request;
  return Buffer.isBuffer(body) ? body : Buffer.alloc(0);
}

/** Parses a body of any supported content type. kubectl sends some JSON bodies without a content type. */
export function parsedBody(call: ApiCall, expected: ExpectedBody): ParsedBody {
  const contentType = call.request.headers['content-type'] ?? '';
  const type = contentType === '' ? 'application/json' : parseMediaType(contentType).type;
  const parse = parsers[type];
  if (parse === undefined || (expected.jsonOnly === true && type.endsWith('protobuf')))
    throw unsupportedMediaType(
      bodyMediaTypes.filter((each) => expected.jsonOnly !== true || !each.endsWith('protobuf')),
    );
  if (bodyBytes(call).length === 0) throw badRequest(`the body must be a ${expected.kind}, but it is empty`);
  return parse(call, expected);
}

/** Parses and validates the body as the given kind. */
export function readBody<T extends object>(call: ApiCall, kind: BodyKind<T>, context: Strictness): T {
  const { repeatedKeys, value } = parsedBody(call, kind);
  return readValue(kind, value, { ...context, repeatedKeys });
}
