import {
  type ApiObject,
  type CertificateSigningRequest,
  type CertificateSigningRequestCondition,
  type Draft,
  decisionsOf,
  deepEqual,
  type FieldErrorList,
  forbidden,
  formatTime,
  frontProxyName,
  resources,
} from '@berth/api';
import type { AdmissionRequest, AdmissionStep, ObjectDraft } from '@berth/registry';
import type { World } from '@berth/world';
import type { IdentityRegistrar } from '../authn/identity-registrar.ts';
import type { Authorize } from '../authz/access.ts';
import { requireSignerPermission } from '../authz/signer-rights.ts';
import type { CertificateAuthority } from '../pki/certificate-authority.ts';
import { hasPrivilegedGroup, type Identity } from '../pki/identity.ts';
import { type ClientRequest, publicKeyHash, readClientRequest } from '../pki/x509.ts';

export interface CertificateRequestsOptions {
  readonly authorize: Authorize;
  issuer(): Pick<CertificateAuthority, 'issue'>;
  readonly registrar: Pick<IdentityRegistrar, 'enter'>;
  readonly world: Pick<World, 'clock'>;
}

/** The only built-in signer. Requests for other signers are left to external controllers. */
const ownSigner = 'kubernetes.io/kube-apiserver-client';
const usagesAllowed: ReadonlySet<string> = new Set(['client auth', 'digital signature', 'key encipherment']);
const yearSeconds = 365 * 24 * 3600;

const { certificateSigningRequests } = resources;
const groupResource = { group: 'certificates.k8s.io', resource: 'certificatesigningrequests' } as const;

/**
 * Admission for CertificateSigningRequests. It records the requester, requires the `approve` permission for the signer,
 * and issues the certificate together with the approval. The certificate gets an identity record, so it can be revoked.
 */
export function certificateRequests(options: CertificateRequestsOptions): AdmissionStep {
  return {
    name: 'certificate-requests',
    appliesTo: ({ resource }, operation) =>
      resource === certificateSigningRequests.resource && (operation === 'create' || operation === 'status'),
    complete(draft, { context: { requester }, operation }) {
      const { spec } = draftOf(draft);
      if (operation !== 'create' || spec === undefined) return;
      const { extra, groups, uid, user: username } = requester;
      const { extra: _extra, uid: _uid, ...asked } = spec;
      const who = {
        username,
        groups,
        ...(uid === undefined ? {} : { uid }),
        ...(extra === undefined ? {} : { extra }),
      };
      draft['spec'] = { ...asked, ...who };
    },
    async admit(draft, request, errors) {
      if (request.operation === 'create') await checkRequest(draftOf(draft), errors);
      else await decide(options, draft, request);
    },
  };
}

/** The registry guarantees this type for the kind. */
function draftOf(draft: ObjectDraft): Draft<CertificateSigningRequest> {
  return draft as Draft<ApiObject> as Draft<CertificateSigningRequest>;
}

async function checkRequest({ metadata, spec }: CertificateSigningRequest, errors: FieldErrorList): Promise<void> {
  const found = await readClientRequest(pemOf(spec.request)).catch((error: Error) => error);
  if (found instanceof Error) errors.invalid('spec.request', '<PEM>', found.message);
  else if (spec.signerName === ownSigner && hasPrivilegedGroup(found.organizations))
    throw forbidden(
      groupResource,
      metadata.name ?? '',
      `use of ${ownSigner} signer with the groups ${found.organizations.join(', ')} is not allowed`,
    );
}

async function decide(
  options: CertificateRequestsOptions,
  draft: ObjectDraft,
  request: AdmissionRequest,
): Promise<void> {
  const next = draftOf(draft);
  const before = request.before as ApiObject as CertificateSigningRequest;
  const decided = decisionsOf(next);
  if (!deepEqual(decided, decisionsOf(before)))
    await requireSignerPermission(options.authorize, request, 'approve', next.spec.signerName);
  if (next.status.certificate !== before.status?.certificate)
    await requireSignerPermission(options.authorize, request, 'sign', next.spec.signerName);
  const now = formatTime(options.world.clock.wallMs());
  const conditions = (next.status.conditions ?? []).map((condition) => ({
    lastUpdateTime: now,
    lastTransitionTime: now,
    ...condition,
  }));
  const isDue = decided.some(({ type }) => type === 'Approved') && next.status.certificate === undefined;
  const hasFailed = conditions.some(({ type }) => type === 'Failed');
  const signed = isDue && !hasFailed && next.spec.signerName === ownSigner ? await sign(options, next, request) : {};
  const { failure, ...certificate } = signed;
  const failed = failure === undefined ? [] : [{ ...failure, lastUpdateTime: now, lastTransitionTime: now }];
  draft['status'] = { ...next.status, conditions: [...conditions, ...failed], ...certificate };
}

interface Signed {
  readonly certificate?: string;
  readonly failure?: CertificateSigningRequestCondition;
}

async function sign(
  { issuer, registrar, world }: CertificateRequestsOptions,
  { spec }: CertificateSigningRequest,
  { context }: AdmissionRequest,
): Promise<Signed> {
  const request = await readClientRequest(pemOf(spec.request));
  const why = validationError(request, spec.usages ?? []);
  if (why !== undefined)
    return { failure: { type: 'Failed', status: 'True', reason: 'SignerValidationFailure', message: why } };
  if (context.dryRun === true) return {};
  const { commonName: name, organizations: groups, publicKey } = request;
  const identity: Identity = { kind: 'user', name, groups };
  const lifeMs = Math.min(spec.expirationSeconds ?? yearSeconds, yearSeconds) * 1000;
  const certificate = await issuer().issue(identity, publicKey, [], lifeMs);
  await registrar.enter(identity, publicKeyHash(publicKey), world.clock.wallMs() + lifeMs);
  return { certificate: Buffer.from(certificate).toString('base64') };
}

function validationError({ commonName, organizations }: ClientRequest, usages: readonly string[]): string | undefined {
  if (commonName === '') return 'the subject of the request must have a common name';
  if (commonName === frontProxyName) return `the name ${frontProxyName} is reserved for the servers of the cluster`;
  if (hasPrivilegedGroup(organizations))
    return `the groups ${organizations.join(', ')} are privileged and cannot be requested`;
  const unknown = usages.filter((usage) => !usagesAllowed.has(usage));
  if (unknown.length > 0) return `usages: ${ownSigner} does not issue certificates for ${unknown.join(', ')}`;
  return usages.includes('client auth') ? undefined : 'usages: must contain "client auth"';
}

function pemOf(base64: string): string {
  return Buffer.from(base64, 'base64').toString();
}
