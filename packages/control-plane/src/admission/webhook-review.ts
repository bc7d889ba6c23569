import {
  type AdmissionAttributes,
  ApiError,
  admissionRequest,
  reviewVersions,
  type Status,
  type StatusReason,
  type ValidatingWebhook,
} from '@berth/api';
import { parseExactJson, statusReasons } from '@berth/api/basics';

type Fields = Readonly<Record<string, unknown>>;

/** The response of an admission webhook. */
export interface WebhookResponse {
  readonly allowed: boolean;
  readonly status: Partial<Status>;
  /** The parsed JSON patch, or undefined if there is none. */
  readonly patch?: unknown;
  readonly warnings: readonly string[];
  readonly annotations: ReadonlyMap<string, string>;
}

/** Builds the AdmissionRequest without its per-call uid. `asked` is the request as the client sent it. */
export function reviewRequestOf(shown: AdmissionAttributes, asked: AdmissionAttributes): object {
  const { object, oldObject } = shown;
  return { ...admissionRequest(shown, asked), object, oldObject };
}

/** The version of AdmissionReview that both sides support. */
export function reviewVersionFor({ admissionReviewVersions }: ValidatingWebhook): string {
  const version = admissionReviewVersions.find((candidate) => reviewVersions.includes(candidate)) ?? 'v1';
  return `admission.k8s.io/${version}`;
}

/** Parses an AdmissionReview response. Throws an `Error` if it is invalid or belongs to another request. */
export function parseWebhookResponse(review: unknown, apiVersion: string, uid: string): WebhookResponse {
  const { apiVersion: version, kind, response } = fieldsOf(review);
  const isOld = apiVersion.endsWith('/v1beta1');
  if (!isOld && (kind !== 'AdmissionReview' || version !== apiVersion))
    throw new Error(`expected webhook response of ${apiVersion}, Kind=AdmissionReview, got ${version}, Kind=${kind}`);
  if (typeof response !== 'object' || response === null) throw new Error('webhook response was absent');
  const { allowed, auditAnnotations, patch, patchType, status, uid: responseUid, warnings } = fieldsOf(response);
  if (!isOld && responseUid !== uid)
    throw new Error(`expected response.uid=${JSON.stringify(uid)}, got ${JSON.stringify(responseUid)}`);
  if (typeof allowed !== 'boolean') throw new Error('response.allowed must be true or false');
  return {
    allowed,
    status: fieldsOf(status) as Partial<Status>,
    ...(typeof patch === 'string' && patch !== '' ? { patch: patchOf(patch, patchType, isOld) } : {}),
    warnings: Array.isArray(warnings) ? warnings.filter((text) => typeof text === 'string') : [],
    annotations: new Map(
      Object.entries(fieldsOf(auditAnnotations)).filter(
        (entry): entry is [string, string] => typeof entry[1] === 'string',
      ),
    ),
  };
}

function patchOf(patch: string, patchType: unknown, isOld: boolean): unknown {
  if (patchType !== 'JSONPatch' && !(isOld && patchType === undefined))
    throw new Error(`response.patchType must be JSONPatch, got ${JSON.stringify(patchType)}`);
  return parseExactJson(Buffer.from(patch, 'base64').toString('utf8'));
}

function fieldsOf(value: unknown): Fields {
  return typeof value === 'object' && value !== null ? (value as Fields) : {};
}

/** The error for a denied request, with the webhook's own message and status code. */
export function denial(name: string, { status }: WebhookResponse): ApiError {
  const { code = 0, message = '', reason = '' } = status;
  const why = message === '' ? reason : message;
  const text = `admission webhook ${JSON.stringify(name)} denied the request${why === '' ? ' without explanation' : `: ${why}`}`;
  const known = Object.hasOwn(statusReasons, reason) ? (reason as StatusReason) : 'BadRequest';
  return new ApiError(known, text, undefined, { code: code >= 400 && code < 600 ? code : 400, reason });
}
