import { base64Encode, resources, type Secret, type Stored } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import type { Controller, Plan, View } from '../controller.ts';
import { keyOf, objectKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import type { ControllerSettings } from '../settings.ts';
import { remainingDelayMs } from '../stored-time.ts';

const { secrets, serviceAccounts } = resources;
const tokenType = 'kubernetes.io/service-account-token';
const nameAnnotation = 'kubernetes.io/service-account.name';
const uidAnnotation = 'kubernetes.io/service-account.uid';
/**
 * A manifest may list the Secret before its account. If the Secret were kept longer, it would receive the token of an
 * account that another user creates later.
 */
const accountWaitMs = 3_000;

/**
 * Manages service account token Secrets. A Secret is deleted with its account, and is updated when the account is
 * created after it or the CA bundle changes. The token itself is generated when the Secret is written.
 */
export function accountSecretsController({ rootCaPem }: Pick<ControllerSettings, 'rootCaPem'>): Controller {
  const caBundle = base64Encode(new TextEncoder().encode(rootCaPem));
  return {
    name: 'service-account-secrets',
    watches: [
      {
        resource: secrets.resource,
        keys: (secret) => (isForAccount(secret as Stored<Secret>) ? [objectKey(secret)] : []),
      },
      {
        resource: serviceAccounts.resource,
        keys: ({ metadata: { name, namespace } }, view) => secretsOf(view, namespace, name).map(objectKey),
      },
    ],
    reconcile(view, key, now): Plan {
      const secret = view.of(secrets).get(key);
      if (secret === undefined || isDeleting(secret) || !isForAccount(secret)) return { writes: [] };
      const { annotations = {}, creationTimestamp, namespace, resourceVersion, uid } = secret.metadata;
      const account = view.of(serviceAccounts).get(keyOf(namespace, annotations[nameAnnotation] ?? ''));
      const knownUid = annotations[uidAnnotation];
      const deletion: Plan = { writes: [{ kind: 'delete', resource: secrets.resource, key, uid, resourceVersion }] };
      if (knownUid !== undefined && account?.metadata.uid !== knownUid) return deletion;
      if (account === undefined) {
        const waitMs = remainingDelayMs(parseTime(creationTimestamp) ?? 0, accountWaitMs, now);
        return waitMs > 0 ? { writes: [], requeueAfterMs: waitMs } : deletion;
      }
      const { data = {} } = secret;
      if (data['token'] !== undefined && data['ca.crt'] === caBundle) return { writes: [] };
      const object: Stored<Secret> = { ...secret, data: { ...data, 'ca.crt': caBundle } };
      return { writes: [{ kind: 'update', resource: secrets.resource, object }] };
    },
  };
}

function isForAccount({ type }: Secret): boolean {
  return type === tokenType;
}

function secretsOf(view: View, namespace: string | undefined, account: string): readonly Stored<Secret>[] {
  return view
    .of(secrets)
    .list(namespace)
    .filter((secret) => isForAccount(secret) && secret.metadata.annotations?.[nameAnnotation] === account);
}
