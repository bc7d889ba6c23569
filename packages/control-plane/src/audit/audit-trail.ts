import {
  type AccessedResource,
  type AuditPolicy,
  type AuditRule,
  auditLevels,
  auditRuleFor,
  decodeProtobufBody,
  formatMicroTime,
  type Kind,
} from '@berth/api';
import { parseExactJson } from '@berth/api/basics';
import type { KindDirectory, Requester } from '@berth/registry';
import type { Clock } from '@berth/world';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { annotationsText } from '../http/access-log.ts';
import { readBodyText } from '../http/body-text.ts';
import { bodyBounds } from '../http/json-text.ts';
import { parseMediaType } from '../http/media-type.ts';
import { stateOf } from '../http/request-state.ts';
import type { AuditFile } from './audit-file.ts';

export interface AuditTrailOptions {
  readonly policy: AuditPolicy;
  readonly file: Pick<AuditFile, 'write'>;
  readonly kinds: KindDirectory;
  readonly clock: Pick<Clock, 'wallMs' | 'monotonicMs'>;
}

type Stage = 'ResponseStarted' | 'ResponseComplete';

/** Resources that carry credentials. They are logged at most at the Metadata level, regardless of the policy. */
const confidential: ReadonlySet<string> = new Set(['plans', 'secrets', 'serviceaccounts/token', 'tokenreviews']);

/** The maximum length of a valid name. Longer names are truncated. */
const sentNameLengthMax = 253;

/** Writes one `audit.k8s.io/v1` event per line, according to the audit policy. */
export class AuditTrail {
  readonly #options: AuditTrailOptions;
  readonly #responses = new WeakMap<FastifyRequest, unknown>();

  constructor(options: AuditTrailOptions) {
    this.#options = options;
  }

  /** Whether any rule logs response bodies. */
  get logsResponses(): boolean {
    return this.#options.policy.rules.some((rule) => wants(rule, 'RequestResponse'));
  }

  /** Records the start of a long-running request, such as a watch, a log or a stream. */
  started(request: FastifyRequest): void {
    this.#write(request, 'ResponseStarted');
  }

  /** Keeps the response body until the request completes, if the matching rule logs it. */
  captureResponse(request: FastifyRequest, payload: unknown): void {
    const rule = this.#ruleOf(request);
    if (rule !== undefined && wants(rule, 'RequestResponse')) this.#responses.set(request, payload);
  }

  finished(request: FastifyRequest, reply: FastifyReply): void {
    this.#write(request, 'ResponseComplete', reply.raw.statusCode);
  }

  #ruleOf(request: FastifyRequest): AuditRule | undefined {
    const { requester, target } = stateOf(request);
    const { groups = [], user = '' } = requester ?? {};
    return auditRuleFor(this.#options.policy, { user, groups, access: target.attributes });
  }

  #write(request: FastifyRequest, stage: Stage, code?: number): void {
    const { clock, file, policy } = this.#options;
    const rule = this.#ruleOf(request);
    if (rule === undefined || policy.omitStages?.includes(stage) || rule.omitStages?.includes(stage)) return;
    const { impersonator, auditAnnotations, requester, sentName, startedMs, target } = stateOf(request);
    const nowMs = clock.wallMs();
    const { resource, verb } = target.attributes;
    const { plural, subresource } = resource ?? {};
    const isConfidential = confidential.has(subresource === undefined ? (plural ?? '') : `${plural}/${subresource}`);
    const omitsManagedFields = rule.omitManagedFields ?? policy.omitManagedFields ?? false;
    const filtered = (value: unknown): unknown => (omitsManagedFields ? withoutManagedFields(value) : value);
    const hasBodies = !isConfidential && stage === 'ResponseComplete' && wants(rule, 'Request');
    file.write({
      kind: 'Event',
      apiVersion: 'audit.k8s.io/v1',
      level: isConfidential ? 'Metadata' : rule.level,
      auditID: request.id,
      stage,
      requestURI: request.url,
      verb,
      user: userOf(impersonator ?? requester),
      impersonatedUser: impersonator === undefined ? undefined : userOf(requester),
      authenticationMetadata: requester?.constraint && {
        impersonationConstraint: `impersonate:${requester.constraint.mode}`,
      },
      sourceIPs: [request.ip],
      userAgent: request.headers['user-agent'],
      objectRef: resource === undefined ? undefined : objectRefOf(resource, sentName),
      responseStatus: code === undefined ? undefined : { metadata: {}, code },
      requestObject: hasBodies ? filtered(this.#sentIn(request)) : undefined,
      responseObject: hasBodies ? filtered(parsed(this.#responses.get(request))) : undefined,
      requestReceivedTimestamp: formatMicroTime(nowMs - (clock.monotonicMs() - startedMs)),
      stageTimestamp: formatMicroTime(nowMs),
      annotations: auditAnnotations.size === 0 ? undefined : annotationsText(auditAnnotations),
    });
  }

  /** Decodes the request body from any format. Returns undefined if it is missing or invalid. */
  #sentIn(request: FastifyRequest): unknown {
    const { sentJson } = stateOf(request);
    if (sentJson !== undefined) return parsed(sentJson);
    const { body, headers } = request;
    if (!Buffer.isBuffer(body)) return body;
    if (body.length === 0) return undefined;
    const { type } = parseMediaType(headers['content-type'] ?? 'application/json');
    try {
      if (type.endsWith('protobuf')) {
        const kind = this.#kindOf(request);
        return kind === undefined ? undefined : decodeProtobufBody(kind.message, body, bodyBounds);
      }
      return parseExactJson(readBodyText(type.endsWith('yaml') ? 'yaml' : 'json', body).json);
    } catch {
      return undefined;
    }
  }

  #kindOf(request: FastifyRequest): Kind | undefined {
    const { path } = stateOf(request).target;
    return path === undefined ? undefined : this.#options.kinds.at(path.group, path.version, path.plural);
  }
}

/** In ascending order of detail. */
const levels: readonly string[] = auditLevels;

function wants({ level }: AuditRule, least: 'Request' | 'RequestResponse'): boolean {
  return levels.indexOf(level) >= levels.indexOf(least);
}

function userOf(requester: Requester | undefined): object {
  if (requester === undefined) return {};
  const { user: username, ...others } = requester;
  return { username, ...others };
}

function objectRefOf(
  { group, name, namespace, plural, subresource, version }: AccessedResource,
  sentName: unknown,
): object {
  return {
    resource: plural,
    apiGroup: group === '' ? undefined : group,
    apiVersion: version,
    namespace,
    name: name ?? (typeof sentName === 'string' ? sentName.slice(0, sentNameLengthMax) : undefined),
    subresource,
  };
}

function parsed(payload: unknown): unknown {
  if (typeof payload !== 'string' && !Buffer.isBuffer(payload)) return undefined;
  try {
    return parseExactJson(String(payload));
  } catch {
    return undefined;
  }
}

function withoutManagedFields(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || !('metadata' in value)) return value;
  const { managedFields: _owners, ...metadata } = (value.metadata ?? {}) as Readonly<Record<string, unknown>>;
  return { ...value, metadata };
}
