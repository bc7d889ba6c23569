import { formatImage, type Pod, parseImage, repositoryOf as withoutVersion } from '@berth/api';
import type { RegistryCredentials } from '../engine/engine.ts';
import type { ConfigView } from '../pod-spec/config-store.ts';

/**
 * The credentials for an image's registry from the pull secrets of the pod and its service account, in the order to try
 * them. As in the kubelet, addresses are in descending order, so a path precedes its host, and a name a wildcard.
 */
export function registryCredentials(
  pod: Pod,
  image: string,
  defaultRegistry: string,
  config: ConfigView,
): readonly RegistryCredentials[] {
  const namespace = pod.metadata.namespace ?? '';
  const secrets = pullSecretNames(pod, config).map((name) => config.get('Secret', namespace, name)?.data ?? {});
  return credentialsIn(secrets, image, defaultRegistry);
}

/** Like `registryCredentials`, given the `data` of the pull secrets. */
export function credentialsIn(
  secrets: readonly Readonly<Record<string, string>>[],
  image: string,
  defaultRegistry: string,
): readonly RegistryCredentials[] {
  const repository = repositoryOf(image, defaultRegistry);
  const found = secrets
    .flatMap(entriesOf)
    .map(([address, entry]) => ({ scope: scopeOf(address, defaultRegistry), entry }))
    .filter(({ scope }) => matchesRepository(scope, repository))
    .sort((a, b) => Number(a.scope < b.scope) - Number(a.scope > b.scope))
    .flatMap(({ entry }) => credentialsOf(entry, repository.split('/')[0] ?? ''));
  return found.filter(({ username, password }, index) => {
    return found.findIndex((other) => other.username === username && other.password === password) === index;
  });
}

function pullSecretNames({ metadata: { namespace = '' }, spec }: Pod, config: ConfigView): readonly string[] {
  const account = config.get('ServiceAccount', namespace, spec.serviceAccountName ?? 'default');
  const references = [...(spec.imagePullSecrets ?? []), ...(account?.imagePullSecrets ?? [])];
  return [...new Set(references.map(({ name = '' }) => name))].filter((name) => name !== '');
}

/** The pull secrets that the pod or its service account names, and that do not exist. */
export function missingPullSecrets(pod: Pod, config: ConfigView): readonly string[] {
  const { namespace = '' } = pod.metadata;
  return pullSecretNames(pod, config).filter((name) => config.get('Secret', namespace, name) === undefined);
}

/** The reference with the registry that the engine asks for it. */
export function repositoryOf(image: string, defaultRegistry: string): string {
  const { registry = defaultRegistry, ...path } = parseImage(image);
  return formatImage({ ...path, registry: canonicalHost(registry, defaultRegistry) });
}

/** Docker's own registry has several names. */
function canonicalHost(host: string, defaultRegistry: string): string {
  return defaultRegistry.endsWith('docker.io') && /^((index|registry-1)\.)?docker\.io$/.test(host)
    ? defaultRegistry
    : host;
}

/** Normalizes an entry's address, which may be a URL with an API version, to `host[:port]/[path]`. */
function scopeOf(address: string, defaultRegistry: string): string {
  const [host = '', ...path] = address.replace(/^https?:\/\//, '').split('/');
  return `${canonicalHost(host, defaultRegistry)}/${path.join('/').replace(/^v[12](\/|$)/, '')}`.replace(/\/+/g, '/');
}

/**
 * `*` matches within one label of the host name, and not its port. A path is a prefix of the image's path, either as
 * written or as the kubelet normalizes it.
 */
function matchesRepository(scope: string, repository: string): boolean {
  const [host = '', ...path] = scope.split('/');
  const [wantedHost = '', ...wantedPath] = repository.split('/');
  const parts = wantedHost.split('.');
  const globs = host.split('.').map((part) => new RegExp(`^${part.split('*').map(RegExp.escape).join('[^:]*')}$`));
  const isSameHost = globs.length === parts.length && globs.every((glob, index) => glob.test(parts[index] ?? ''));
  const written = wantedPath.join('/');
  if (wantedPath.length === 1 && /(^|\.)docker\.io$/.test(wantedHost)) wantedPath.unshift('library');
  const normalized = `${withoutVersion(wantedPath.join('/'))}/`;
  return isSameHost && [written, normalized].some((each) => each.startsWith(path.join('/')));
}

/** Reads a Secret of type `kubernetes.io/dockerconfigjson` or the older `kubernetes.io/dockercfg`. */
function entriesOf(data: Readonly<Record<string, string>>): readonly [string, unknown][] {
  return Object.entries(fieldOf(parseJson(data['.dockerconfigjson']), 'auths') ?? parseJson(data['.dockercfg']) ?? {});
}

/** `auth` is `username:password` in base64. The kubelet prefers it to the separate fields. */
function credentialsOf(entry: unknown, server: string): readonly RegistryCredentials[] {
  const text = (name: string): string => {
    const value = fieldOf(entry, name);
    return typeof value === 'string' ? value : '';
  };
  const [, username = '', password = ''] = /^(.*?):(.*)$/s.exec(Buffer.from(text('auth'), 'base64').toString()) ?? [];
  return [
    { server, username, password },
    { server, username: text('username'), password: text('password') },
  ].filter((each) => each.username !== '' || each.password !== '');
}

/** Like the kubelet's JSON decoder, it ignores the case of names. */
function fieldOf(object: unknown, name: string): unknown {
  return Object.entries(object ?? {}).findLast(([key]) => key.toLowerCase() === name)?.[1];
}

function parseJson(base64: string | undefined): unknown {
  try {
    const value: unknown = JSON.parse(Buffer.from(base64 ?? '', 'base64').toString('utf8'));
    return typeof value === 'object' ? value : undefined;
  } catch {
    return undefined;
  }
}
