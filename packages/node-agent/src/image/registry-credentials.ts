import type { Pod } from '@berth/api';
import type { RegistryCredentials } from '../engine/engine.ts';
import type { ConfigView } from '../pod-spec/config-store.ts';

interface RegistryEntry {
  readonly username?: string;
  readonly password?: string;
  /** base64 of `username:password`. */
  readonly auth?: string;
}

/**
 * The credentials for an image's registry from the pull secrets of the pod and its service account, in the order to try
 * them. Within a secret, the longest and therefore most specific address comes first.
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
  const found = secrets.flatMap((data) => {
    return entriesOf(data)
      .map(([address, entry]) => ({ scope: scopeOf(address, defaultRegistry), entry }))
      .filter(({ scope }) => matchesRepository(scope, repository))
      .sort((a, b) => b.scope.length - a.scope.length)
      .flatMap(({ entry }) => credentialsOf(entry, repository.split('/')[0] ?? ''));
  });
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

/** `host[:port]/path` of an image reference. Its first part is a host when it looks like one; else the engine's default is meant. */
export function repositoryOf(image: string, defaultRegistry: string): string {
  const [first = '', ...rest] = image.split('/');
  const isHost = rest.length > 0 && (/[.:]/.test(first) || first === 'localhost');
  return isHost ? `${canonicalHost(first, defaultRegistry)}/${rest.join('/')}` : `${defaultRegistry}/${image}`;
}

/** Docker's own registry has several names. */
function canonicalHost(host: string, defaultRegistry: string): string {
  return defaultRegistry.endsWith('docker.io') && /^((index|registry-1)\.)?docker\.io$/.test(host)
    ? defaultRegistry
    : host;
}

/** Normalizes an entry's address, which may be a URL with an API version, to `host[:port][/path]`. */
function scopeOf(address: string, defaultRegistry: string): string {
  const [host = '', ...path] = address.replace(/^https?:\/\//, '').split('/');
  const names = path.filter((part, index) => part !== '' && !(index === 0 && /^v[12]$/.test(part)));
  return [canonicalHost(host, defaultRegistry), ...names].join('/');
}

/** `*` matches within one label of the host name. A path matches as a prefix. */
function matchesRepository(scope: string, repository: string): boolean {
  const [host = '', ...path] = scope.split('/');
  const [wantedHost = '', ...wantedPath] = repository.split('/');
  const parts = wantedHost.split('.');
  const globs = host.split('.').map((part) => new RegExp(`^${part.split('*').map(RegExp.escape).join('.*')}$`));
  const isSameHost = globs.length === parts.length && globs.every((glob, index) => glob.test(parts[index] ?? ''));
  return isSameHost && wantedPath.join('/').startsWith(path.join('/'));
}

/** Reads a Secret of type `kubernetes.io/dockerconfigjson` or the older `kubernetes.io/dockercfg`. */
function entriesOf(data: Readonly<Record<string, string>>): readonly [string, RegistryEntry][] {
  const auths = parseJson(data['.dockerconfigjson'])?.['auths'] ?? parseJson(data['.dockercfg']);
  if (typeof auths !== 'object' || auths === null) return [];
  return Object.entries(auths).filter((entry): entry is [string, RegistryEntry] => {
    return typeof entry[1] === 'object' && entry[1] !== null;
  });
}

function credentialsOf({ username, password, auth }: RegistryEntry, server: string): readonly RegistryCredentials[] {
  if (username !== undefined && password !== undefined) return [{ server, username, password }];
  const text = auth === undefined ? '' : Buffer.from(auth, 'base64').toString('utf8');
  const at = text.indexOf(':');
  return at < 0 ? [] : [{ server, username: text.slice(0, at), password: text.slice(at + 1) }];
}

function parseJson(base64: string | undefined): Readonly<Record<string, unknown>> | undefined {
  try {
    const value: unknown = JSON.parse(Buffer.from(base64 ?? '', 'base64').toString('utf8'));
    return typeof value === 'object' && value !== null ? (value as Record<string, unknown>) : undefined;
  } catch {
    return undefined;
  }
}
