import {
  type ApiObject,
  base64Decode,
  base64Encode,
  imageNamespace,
  parseImage,
  repositoryOf,
  type Secret,
  type ServiceAccount,
} from '@berth/api';
import { imageIdAnnotation } from '@berth/api/stack';
import { found } from '@berth/client';
import { type Stack, stackLabel, templateOf, type Workload, withTemplate } from '@berth/compose';
import type { DeployContext, DeployingProgram, Login } from '../cluster/deploy-context.ts';
import type { LiveService } from '../cluster/stack-view.ts';
import { isLogin } from '../records/release-content.ts';
import { templateWithSameImages } from './image-digests.ts';

/** The pull secret of a stack, and the images that it has credentials for. */
export interface RegistryAuth {
  readonly secret: Secret;
  readonly images: ReadonlySet<string>;
  /** The stored Secret has account tokens, which `secret` lacks. */
  readonly removesTokens?: boolean;
}

/** The logins that a deploy could store. */
export interface OfferedLogins extends RegistryAuth {
  /** Whether the stored Secret has a login for the registry of this image. */
  isStored(image: string): boolean;
  /** The repositories for which an earlier deploy has stored a login. */
  readonly neededBy: ReadonlySet<string>;
  /** The logins for some of `images`. */
  only(images: readonly string[]): RegistryAuth | undefined;
}

const dataKey = '.dockerconfigjson';
const neededByAnnotation = 'berth.dev/needed-by';

/** Docker's web login saves the account's OAuth tokens beside the registry's password. Up to 0.4.0, a deploy stored them. */
const isAccountToken = (server: string): boolean => /\/(?:access|refresh)-token$/.test(server);

/**
 * The user's `docker login` for the registries of these images, and for no others. Credentials that an earlier deploy stored stay where this user has
 * none, so that a colleague without a login does not remove them. Without credentials, the Secret is empty if pods name it or it has account tokens.
 */
export async function registryAuth(
  { client, namespace, stack }: DeployContext,
  program: Pick<DeployingProgram, 'logins'>,
  images: readonly string[],
  deployed: readonly Workload[] = [],
): Promise<OfferedLogins | undefined> {
  const name = `${stack}-registry-auth`;
  const pulled = images.filter((image) => imageNamespace(image) === undefined);
  const wanted = new Set(pulled.map(registryOfImage));
  const stored = await found<Secret>(client, `/api/v1/namespaces/${namespace}/secrets/${name}`);
  const { earlier = [], tokens = [] } = Object.groupBy(Object.entries(loginsIn(stored)), ([server]) =>
    isAccountToken(server) ? 'tokens' : 'earlier',
  );
  const logins = [...earlier, ...((await program.logins?.(wanted)) ?? [])];
  const byRegistry = new Map(logins.map((login) => [registryOfServer(login[0]), login]));
  const isNamed = deployed.some((each) => templateOf(each).spec?.imagePullSecrets?.some((own) => own.name === name));
  const only = (chosen: readonly string[]): RegistryAuth | undefined => {
    const served = chosen.filter((image) => byRegistry.has(registryOfImage(image)));
    const needed = [...byRegistry].flatMap(([registry, login]) =>
      served.map(registryOfImage).includes(registry) ? [login] : [],
    );
    if (needed.length === 0 && tokens.length === 0 && !isNamed) return undefined;
    const text = JSON.stringify({ auths: Object.fromEntries(needed.sort(([one], [other]) => (one < other ? -1 : 1))) });
    const annotations = { [neededByAnnotation]: [...new Set(served.map(repositoryOf))].sort().join(',') };
    return {
      secret: {
        apiVersion: 'v1',
        kind: 'Secret',
        metadata: { name, namespace, labels: { [stackLabel]: stack }, ...(served.length > 0 && { annotations }) },
        type: 'kubernetes.io/dockerconfigjson',
        data: { [dataKey]: base64Encode(new TextEncoder().encode(text)) },
      },
      images: new Set(served),
      removesTokens: tokens.length > 0,
    };
  };
  const all = only(pulled);
  const isStored = (image: string) => earlier.some(([server]) => registryOfServer(server) === registryOfImage(image));
  return (
    all && { ...all, only, isStored, neededBy: new Set(stored?.metadata.annotations?.[neededByAnnotation]?.split(',')) }
  );
}

interface LoginRequest {
  readonly program: DeployingProgram;
  /** Whether the user's `docker login` is stored for the pods. */
  readonly registryAuth: boolean;
  readonly read: Pick<Stack, 'selected' | 'services'>;
  readonly live: ReadonlyMap<string, LiveService>;
  readonly references: ReadonlyMap<string, string>;
}

/** The logins with which a deploy may pull. It stores only the `neededLogins`. */
export function plannedLogins(context: DeployContext, request: LoginRequest): Promise<OfferedLogins | undefined> {
  const { live, program, read, references, registryAuth: isStored } = request;
  const deployed = [...live.values()].map(({ workload }) => workload);
  // A built image needs credentials only if it is in a registry.
  const own = read.services
    .flatMap(({ images, workload }) => {
      const pulling = templateOf(workload).spec?.containers.filter((each) => each.imagePullPolicy !== 'Never') ?? [];
      return images.flatMap(({ container, name }) => (pulling.some((each) => each.name === container) ? name : []));
    })
    .filter((name) => isStored && imageNamespace(references.get(name) ?? name) === undefined);
  // The services that are not selected keep their credentials.
  const others = (read.selected ? deployed : []).flatMap((workload) =>
    (templateOf(workload).spec?.containers ?? []).flatMap(({ image }) => image ?? []),
  );
  return registryAuth(context, isStored ? program : {}, [...own, ...others], deployed);
}

/**
 * A login that is added or removed replaces no pod: a template gains or loses the pull secret only with another image.
 * A service that has not started gains it at once, because it may be waiting for the login.
 */
export function withDeployedLogin(
  workload: Workload,
  live: LiveService | undefined,
  auth: RegistryAuth | undefined,
): Workload {
  const deployed = templateWithSameImages(workload, live);
  const [before, after] = [deployed, templateOf(workload)].map(
    (each) => each?.metadata?.annotations?.[imageIdAnnotation],
  );
  if (auth === undefined || live === undefined || deployed === undefined || before !== after) return workload;
  const { name = '' } = auth.secret.metadata;
  const isNamed = deployed.spec?.imagePullSecrets?.some((each) => each.name === name) === true;
  const hasStarted = live.allPods.length > 0 && live.allPods.every(({ status }) => status?.phase !== 'Pending');
  if (!isNamed && !hasStarted) return workload;
  return withTemplate(workload, ({ spec: { imagePullSecrets: _wanted, ...spec } = { containers: [] }, ...rest }) => ({
    ...rest,
    spec: { ...spec, ...(isNamed && { imagePullSecrets: [{ name }] }) },
  }));
}

/** The pull secrets of the namespace's default service account, which the pods of a stack also use. */
export async function accountPullSecrets({ client, namespace }: DeployContext): Promise<readonly Secret[]> {
  const root = `/api/v1/namespaces/${namespace}`;
  const account = await found<ServiceAccount>(client, `${root}/serviceaccounts/default`);
  const secrets = (account?.imagePullSecrets ?? []).map(({ name }) => found<Secret>(client, `${root}/secrets/${name}`));
  return (await Promise.all(secrets)).filter((secret) => secret !== undefined);
}

export function hasLogins(object: ApiObject): boolean {
  return isLogin(object) && Object.keys(loginsIn(object as Secret)).length > 0;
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
function registryOfServer(server: string): string {
  const [host = ''] = server.replace(/^https?:\/\//, '').split('/');
  return /^(?:(?:index|registry-1)\.)?docker\.io$/.test(host) ? '' : host;
}

function registryOfImage(image: string): string {
  return registryOfServer(parseImage(image).registry ?? '');
}
