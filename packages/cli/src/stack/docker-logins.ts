import { readFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import type { Login } from '@berth/stack';
import { type ProcessError, runProcess } from '@berth/world';
import type { StackContext } from './stack-context.ts';

type Logins = Readonly<Record<string, Login>>;

interface DockerConfig {
  readonly auths?: Logins;
  readonly credsStore?: string;
  readonly credHelpers?: Readonly<Record<string, string>>;
}

/** A credential helper may ask the user to unlock a key chain. */
const helperTimeoutMs = 60_000;

/** The protocol of credential helpers has only this text for a server without a login. */
const notFoundOutput = 'credentials not found in native keychain';
const dockerHubKey = 'https://index.docker.io/v1/';

/** The one credential that Docker would send to each of these registries. The empty name is Docker Hub. */
export async function ownLogins(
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
  for (const registry of wanted) {
    const key = registry === '' ? dockerHubKey : registry;
    const helper = credHelpers[key] ?? credsStore;
    // As in Docker, the key of another registry than Docker Hub may also be written as a URL.
    const written = key in auths || helper ? key : Object.keys(auths).find((each) => hostOf(each) === key);
    const auth = await (helper ? askHelper(helper, key) : Promise.resolve(authOf(auths[written ?? key]))).catch(
      (error: Error) => {
        terminal.error(`Warning: docker-credential-${helper} has no credentials for ${key}: ${error.message}`);
      },
    );
    // A node would use a key with a path only for the images below that path.
    if (auth)
      logins.push([written !== undefined && /\/\/[^/]+(?:\/(?:v[12]\/?)?)?$/.test(written) ? written : key, { auth }]);
  }
  return logins;
}

function hostOf(key: string): string {
  return key.replace(/^https?:\/\//, '').replace(/\/.*/, '');
}

/** Registries that issue identity tokens accept them as the password. */
function authOf({ auth = '', identitytoken }: Login = {}): string {
  const [username] = Buffer.from(auth, 'base64').toString().split(':');
  return identitytoken ? Buffer.from(`${username}:${identitytoken}`).toString('base64') : auth;
}

/** Azure's registry, the usual issuer of identity tokens, expects this user name with them. */
const tokenUser = '00000000-0000-0000-0000-000000000000';

async function askHelper(helper: string, server: string): Promise<string> {
  const output = await runProcess(`docker-credential-${helper}`, ['get'], {
    input: server,
    timeoutMs: helperTimeoutMs,
  }).catch((error: ProcessError) => {
    if (error.stdout.trim() === notFoundOutput) return JSON.stringify({ Secret: '' });
    throw new Error(error.stdout.trim() || error.detail, { cause: error });
  });
  const answer = parseConfig(output) as { readonly Username?: string; readonly Secret?: string } | undefined;
  if (answer?.Secret === undefined) throw new Error('its response contains no secret');
  if (answer.Secret === '') return '';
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
