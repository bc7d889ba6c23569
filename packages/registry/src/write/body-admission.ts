import { badRequest, mergeTypeOf } from '@berth/api';
import type { AdmissionSubject } from '../admission/dynamic-admission.ts';
import type { ConnectRequest } from '../contract/registry.ts';
import { type BodyKind, readValue } from '../versions/body-kind.ts';
import { attributesOf, type RequestedChange } from './admission-subject.ts';
import type { WriteDependencies } from './write-dependencies.ts';

type Requested = Omit<RequestedChange, 'form'>;

interface Body {
  readonly apiVersion: string;
  readonly kind: string;
}

/** Runs dynamic admission for a request that cannot be mutated, and rejects if it is denied. */
export async function admitRequest(
  { dynamicAdmission }: WriteDependencies,
  request: ConnectRequest & Requested,
): Promise<void> {
  const { posted, ...requested } = request;
  const admissionSession = dynamicAdmission?.admissionSession(
    requested.kind,
    requested.operation,
    requested.subresource,
  );
  if (admissionSession === undefined) return;
  const subject = subjectOf(requested, () => posted);
  await admissionSession.mutate(subject);
  await admissionSession.validate(subject);
}

/**
 * Runs dynamic admission for a body that is not stored, such as a Binding. Returns the mutated body, or rejects if it
 * is denied.
 */
export async function admittedBody<T extends Body>(
  { dynamicAdmission }: WriteDependencies,
  requested: Requested,
  kind: BodyKind<T>,
  posted: T,
): Promise<T> {
  const admissionSession = dynamicAdmission?.admissionSession(
    requested.kind,
    requested.operation,
    requested.subresource,
  );
  if (admissionSession === undefined) return posted;
  let body = posted;
  const subject: AdmissionSubject = {
    ...subjectOf(requested, () => body),
    mergeType: mergeTypeOf(kind.message),
    async replace(_version, changed) {
      body = { ...readValue(kind, changed, {}), kind: posted.kind, apiVersion: posted.apiVersion };
    },
  };
  const again = await admissionSession.mutate(subject);
  await again?.();
  await admissionSession.validate(subject);
  return body;
}

/** Neither a client nor a webhook may redirect the body to a pod other than the one that was authorized. */
export function checkPodName(body: 'binding' | 'eviction', named: string | undefined, pod: string): void {
  if ((named ?? pod) !== pod)
    throw badRequest(`the name of the ${body} (${named}) does not match the name of the pod on the URL (${pod})`);
}

function subjectOf(requested: Requested, current: () => Body): AdmissionSubject {
  const { apiVersion, kind } = current();
  const [version = '', group = ''] = apiVersion.split('/').toReversed();
  return {
    ...requested,
    attributes: async (targetKind) => ({
      ...attributesOf(requested, targetKind, { object: { ...current() }, oldObject: null }),
      kind: { group, version, kind },
    }),
  };
}
