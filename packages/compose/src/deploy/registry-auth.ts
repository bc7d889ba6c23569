import { base64Decode, base64Encode, imageNamespace, type Secret, type ServiceAccount } from '@berth/api';
import { found } from '@berth/client';
import { stackLabel } from '../convert/object-parts.ts';
import type { DeployContext, DeployingProgram, Login } from './deploy-context.ts';

/** The pull secret of a stack, and the images that it has credentials for. */
export interface RegistryAuth {
  readonly secret: Secret;
  readonly images: ReadonlySet<string>;
}

const dataKey = '.dockerconfigjson';

/**
 * The user's `docker login` for the registries of these images, and for no others. Credentials that an earlier deploy stored stay where this user has
 * none, so that a colleague without a login does not remove them.
 */
export async function registryAuth(
  { client, namespace, stack }: DeployContext,
  program: DeployingProgram,
  images: readonly string[],
): Promise<RegistryAuth | undefined> {
  const name = `${stack}-registry-auth`;
  const pulled = images.filter((image) => imageNamespace(image) === undefined);
  const wanted = new Set(pulled.map(registryOfImage));
  const stored = await found<Secret>(client, `/api/v1/namespaces/${namespace}/secrets/${name}`);
  const earlier = loginsIn(stored);
  const logins = [...Object.entries(earlier), ...((await program.logins?.(wanted)) ?? [])];
  const byRegistry = new Map(logins.map((login) => [registryOfServer(login[0]), login]));
  const needed = [...byRegistry].flatMap(([registry, login]) => (wanted.has(registry) ? [login] : []));
  if (needed.length === 0) return undefined;
  const text = JSON.stringify({ auths: Object.fromEntries(needed.sort(([one], [other]) => (one < other ? -1 : 1))) });
  return {
    secret: {
      apiVersion: 'v1',
      kind: 'Secret',
      metadata: { name, namespace, labels: { [stackLabel]: stack } },
      type: 'kubernetes.io/dockerconfigjson',
      data: { [dataKey]: base64Encode(new TextEncoder().encode(text)) },
    },
    images: new Set(pulled.filter((image) => byRegistry.has(registryOfImage(image)))),
  };
}

/** The pull secrets of the namespace's default service account, which the pods of a stack also use. */
export async function accountPullSecrets({ client, namespace }: DeployContext): Promise<readonly Secret[]> {
  const root = `/api/v1/namespaces/${namespace}`;
  const account = await found<ServiceAccount>(client, `${root}/serviceaccounts/default`);
  const secrets = (account?.imagePullSecrets ?? []).map(({ name }) => found<Secret>(client, `${root}/secrets/${name}`));
  return (await Promise.all(secrets)).filter((secret) => secret !== undefined);
}

function loginsIn(secret: Secret | undefined): Readonly<Record<string, Login>> {
  try {
    const text = new TextDecoder().decode(base64Decode(secret?.data?.[dataKey] ?? ''));
    return (JSON.parse(text) as { readonly auths?: Readonly<Record<string, Login>> }).auths ?? {};
  } catch {
    return {};
  }
}

/** `host[:port]`, and empty for Docker's default registry, which has several names. */
export function registryOfServer(server: string): string {
  const [host = ''] = server.replace(/^https?:\/\//, '').split('/');
  return /^(?:(?:index|registry-1)\.)?docker\.io$/.test(host) ? '' : host;
}

function registryOfImage(image: string): string {
  return /^(?:localhost|[^/]*[.:][^/]*)\//.test(image) ? registryOfServer(image) : '';
}
