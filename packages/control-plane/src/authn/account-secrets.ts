import { type Kind, resources, type Secret } from '@berth/api';
import { type AdmissionRequest, type AdmissionStep, decodeStored, type StoredBytes, storageKey } from '@berth/registry';
import type { ServiceAccountTokens } from './service-account-tokens.ts';

const tokenType = 'kubernetes.io/service-account-token';
const nameAnnotation = 'kubernetes.io/service-account.name';
const uidAnnotation = 'kubernetes.io/service-account.uid';

export interface AccountSecretsOptions {
  readonly tokens: Pick<ServiceAccountTokens, 'issue' | 'isLasting'>;
  /** The PEM bundle of all trusted CAs. */
  authorities(): string;
}

/**
 * Fills in legacy token Secrets of the type `kubernetes.io/service-account-token`. The token is valid as long as the
 * Secret exists. It is added when the Secret is written, or when its service account is created later.
 */
export function accountSecrets({ authorities, tokens }: AccountSecretsOptions): AdmissionStep {
  return {
    name: 'service-account-secrets',
    appliesTo: ({ resource }, operation) =>
      resource === resources.secrets.resource && (operation === 'create' || operation === 'update'),
    async complete(draft, request) {
      if (draft['type'] !== tokenType) return;
      const { annotations = {} } = draft.metadata;
      const account = await accountOf(request, annotations[nameAnnotation]);
      if (account === undefined) return;
      const data = (draft['data'] as Secret['data']) ?? {};
      const { name = '', namespace = '' } = request.name;
      const uid = request.before?.metadata.uid ?? draft.metadata.uid ?? '';
      const claims = { namespace, serviceaccount: account, secret: { name, uid } };
      const held = Buffer.from(data['token'] ?? '', 'base64').toString();
      const isKept = annotations[uidAnnotation] === account.uid && (await tokens.isLasting(held));
      const token = isKept ? held : (await tokens.issue({ claims, audiences: [], lifeSeconds: undefined })).token;
      draft.metadata.annotations = { ...annotations, [uidAnnotation]: account.uid };
      draft['data'] = { ...data, 'ca.crt': base64(authorities()), namespace: base64(namespace), token: base64(token) };
    },
  };
}

/** Removes the token from the response to the creation of a token Secret. Other objects are unchanged. */
export function withoutIssuedToken({ resource }: Kind, created: StoredBytes): StoredBytes {
  if (resource !== resources.secrets.resource) return created;
  const secret = JSON.parse(Buffer.from(created.value).toString()) as Secret;
  if (secret.type !== tokenType || secret.data?.['token'] === undefined) return created;
  const { token: _, ...data } = secret.data;
  return { value: Buffer.from(JSON.stringify({ ...secret, data })), modRevision: created.modRevision };
}

async function accountOf(
  { name: { namespace = '' }, reader }: AdmissionRequest,
  name: string | undefined,
): Promise<{ readonly name: string; readonly uid: string } | undefined> {
  if (name === undefined || name === '') return undefined;
  const kv = await reader.get(storageKey(resources.serviceAccounts, { namespace, name }));
  return kv === undefined ? undefined : { name, uid: decodeStored(kv).metadata.uid };
}

function base64(text: string): string {
  return Buffer.from(text).toString('base64');
}
