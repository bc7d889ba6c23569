// `basic_auth` in `x-berth-host`.
import { base64Encode, podTemplateHash, type Secret } from '@berth/api';
import type { Fields } from '../document/fields.ts';
import { type HostSetting, requiredSettings, secretText } from './host-secrets.ts';
import { type ComposeService, type Conversion, metadataOf, serviceObjectName } from './object-parts.ts';

/** `open`: the file says that the route needs no password. */
export type Login = Readonly<Record<'user' | 'secret', HostSetting>> | 'open';

const key = 'basic_auth';
const passwordLengthMax = 128;
/** With or without the user, and also with the doubled dollar signs of a Traefik label. */
const hashForm = /^(?:[^:]+:)?(?:\$\$?(?:apr1|2[abxy]?|[156y]|argon2\w*)\$[\w$./=,+]{20,}|\{S?SHA\}[\w+/=]{20,})$/;

export function loginOf(long: Fields): Login | undefined {
  if (!long.names.includes(key)) return undefined;
  const value = long.find(key);
  if (value?.kind === 'text' && value.text === 'false') return 'open';
  const login = requiredSettings(long, key, ['user', 'secret']);
  if (login !== undefined && !/^[\w.@+-]{1,64}$/.test(login.user.text))
    long.problems.error(login.user.at, 'expected a name of at most 64 letters, digits and the characters _.@+-');
  return login;
}

export function loginAnnotations(service: ComposeService, login: Login | undefined): Readonly<Record<string, string>> {
  if (typeof login !== 'object') return {};
  return {
    'nginx.ingress.kubernetes.io/auth-type': 'basic',
    'nginx.ingress.kubernetes.io/auth-secret': secretName(service, login),
  };
}

/** It does not depend on the password, because the role `view` reads the name. */
function secretName({ name }: ComposeService, { secret, user }: Exclude<Login, 'open'>): string {
  return `${serviceObjectName(name)}.users.${podTemplateHash([user.text, secret.text])}`;
}

/** One Secret with the hash of the password for each distinct login of a service. */
export function loginSecrets(
  service: ComposeService,
  logins: readonly (Login | undefined)[],
  conversion: Conversion,
): readonly Secret[] {
  const { cryptography, namespace, problems } = conversion;
  const named = new Map(
    logins.flatMap((each) => (typeof each === 'object' ? [[secretName(service, each), each]] : [])),
  );
  return [...named].flatMap(([name, { secret, user }]) => {
    const password = secretText(secret, conversion)?.replace(/[\r\n]+$/, '');
    if (password === undefined || cryptography === undefined) return [];
    const fault = passwordFault(password);
    if (fault !== undefined) {
      const expected = `expected a password of 1 to ${passwordLengthMax} characters on one line`;
      problems.error(secret.at, `secrets.${secret.text} ${fault}; ${expected}`);
      return [];
    }
    // With a random salt, every deploy would change the Secret.
    const line = `${user.text}:${cryptography.hashPassword(password, `${namespace}/${name}`)}`;
    const metadata = metadataOf(conversion, name, { service: service.name });
    return { apiVersion: 'v1', kind: 'Secret', metadata, data: { auth: base64Encode(new TextEncoder().encode(line)) } };
  });
}

function passwordFault(password: string): string | undefined {
  if (password.trim() === '') return 'is empty';
  if (/\p{Cc}/u.test(password)) return 'has several lines or a control character';
  if (password !== password.trim()) return 'begins or ends with a space';
  if (hashForm.test(password)) return 'has a hash from htpasswd, but Berth computes the hash itself';
  return password.length > passwordLengthMax ? 'is too long' : undefined;
}

interface GuardedRoute {
  readonly at: HostSetting['at'];
  readonly host: string;
  readonly path: string;
  readonly login?: Login | undefined;
}

/** The proxy chooses the most specific route, so a route within a protected one would bypass its password. */
export function checkOpenRoutes(
  own: readonly GuardedRoute[],
  all: readonly GuardedRoute[],
  { problems }: Conversion,
): void {
  const directory = (path: string): string => path.replace(/\/*$/, '/');
  const guarded = all.filter(({ login }) => typeof login === 'object');
  for (const { at, host, login, path } of own) {
    const hosts = [host, host.replace(/^[^.]+/, '*')];
    const outer = guarded.find((each) => hosts.includes(each.host) && directory(path).startsWith(directory(each.path)));
    if (login === undefined && outer !== undefined)
      problems.error(
        at,
        `${host}${path} would be open, although ${outer.host}${outer.path} has a password; repeat ${key} here, or set \`${key}: false\``,
      );
  }
}
