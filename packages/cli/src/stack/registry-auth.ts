import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { imageNamespace, type Secret, type ServiceAccount } from '@berth/api';
import { stackLabel } from '@berth/compose';
import { found, type StackContext } from './stack-objects.ts';

interface Login {
  /** base64 of `username:password`. */
  readonly auth?: string;
  readonly identitytoken?: string;
}

type Logins = Readonly<Record<string, Login>>;

interface DockerConfig {
  readonly auths?: Logins;
  readonly credsStore?: string;
  readonly credHelpers?: Readonly<Record<string, string>>;
}

/** The pull secret of a stack, and the images that it has credentials for. */
export interface RegistryAuth {
  readonly secret: Secret;
  readonly images: ReadonlySet<string>;
}

const dataKey = '.dockerconfigjson';
/** A credential helper may ask the user to unlock a key chain. */
const helperTimeoutMs = 60_000;

/**
 * The user's `docker login` for the registries of these images, and for no others. Credentials that an earlier deploy stored stay where this user has
 * none, so that a colleague without a login does not remove them.
 */
export async function registryAuth(
  context: StackContext,
  images: readonly string[],
): Promise<RegistryAuth | undefined> {
  const { client, namespace, stack } = context;
  const name = `${stack}-registry-auth`;
  const pulled = images.filter((image) => imageNamespace(image) === undefined);
  const wanted = new Set(pulled.map(registryOfImage));
  const stored = await found<Secret>(client, `/api/v1/namespaces/${namespace}/secrets/${name}`);
  const earlier = parseConfig(Buffer.from(stored?.data?.[dataKey] ?? '', 'base64').toString())?.auths ?? {};
  const logins = [...Object.entries(earlier), ...(await ownLogins(context, wanted))];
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
      data: { [dataKey]: Buffer.from(text).toString('base64') },
    },
    images: new Set(pulled.filter((image) => byRegistry.has(registryOfImage(image)))),
  };
}

/** The pull secrets of the namespace's default service account, which the pods of a stack also use. */
export async function accountPullSecrets({ client, namespace }: StackContext): Promise<readonly Secret[]> {
  const root = `/api/v1/namespaces/${namespace}`;
  const account = await found<ServiceAccount>(client, `${root}/serviceaccounts/default`);
  const secrets = (account?.imagePullSecrets ?? []).map(({ name }) => found<Secret>(client, `${root}/secrets/${name}`));
  return (await Promise.all(secrets)).filter((secret) => secret !== undefined);
}

async function ownLogins(
  { terminal }: StackContext,
  wanted: ReadonlySet<string>,
): Promise<readonly (readonly [string, Login])[]> {
  const path = join(process.env['DOCKER_CONFIG'] || join(homedir(), '.docker'), 'config.json');
  const text = await readFile(path, 'utf8').catch(() => '{}');
  const config = parseConfig(text);
  if (config === undefined)
    terminal.error(`Warning: ${path} is not valid JSON, so its registry credentials are not used`);
  const { auths = {}, credHelpers = {}, credsStore } = config ?? {};
  const logins: (readonly [string, Login])[] = [];
  for (const server of Object.keys({ ...auths, ...credHelpers })) {
    if (!wanted.has(registryOfServer(server))) continue;
    const helper = credHelpers[server] ?? credsStore;
    const auth = await (helper ? askHelper(helper, server) : Promise.resolve(authOf(auths[server]))).catch(
      (error: Error) => {
        terminal.error(`Warning: docker-credential-${helper} has no credentials for ${server}: ${error.message}`);
      },
    );
    if (auth) logins.push([server, { auth }]);
  }
  return logins;
}

/** Registries that issue identity tokens accept them as the password. */
function authOf({ auth = '', identitytoken }: Login = {}): string {
  const [username] = Buffer.from(auth, 'base64').toString().split(':');
  return identitytoken ? Buffer.from(`${username}:${identitytoken}`).toString('base64') : auth;
}

/** Azure's registry, the usual issuer of identity tokens, expects this user name with them. */
const tokenUser = '00000000-0000-0000-0000-000000000000';

async function askHelper(helper: string, server: string): Promise<string> {
  const { promise, reject, resolve } = Promise.withResolvers<string>();
  const child = execFile(`docker-credential-${helper}`, ['get'], { timeout: helperTimeoutMs }, (error, stdout) =>
    error === null ? resolve(stdout) : reject(new Error(stdout.trim() || error.message.trim())),
  );
  child.stdin?.on('error', () => undefined).end(server);
  const answer = parseConfig(await promise) as { readonly Username?: string; readonly Secret?: string } | undefined;
  if (answer?.Secret === undefined) throw new Error('its response contains no secret');
  const username = answer.Username === '<token>' ? tokenUser : answer.Username;
  return Buffer.from(`${username}:${answer.Secret}`).toString('base64');
}

function parseConfig(text: string): DockerConfig | undefined {
  try {
    return (JSON.parse(text) as DockerConfig | null) ?? undefined;
  } catch {
    return undefined;
  }
}

/** `host[:port]`, and empty for Docker's default registry, which has several names. */
function registryOfServer(server: string): string {
  const [host = ''] = server.replace(/^https?:\/\//, '').split('/');
  return /^(?:(?:index|registry-1)\.)?docker\.io$/.test(host) ? '' : host;
}

function registryOfImage(image: string): string {
  return /^(?:localhost|[^/]*[.:][^/]*)\//.test(image) ? registryOfServer(image) : '';
}
