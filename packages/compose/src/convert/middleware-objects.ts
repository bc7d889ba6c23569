import { base64Encode, type ObjectMeta, type Secret } from '@berth/api';
import { type MiddlewareOption, middlewareOptions, type RouteMiddleware, traefikFlag } from '@berth/api/ingress';
import { objectErrors } from './object-check.ts';
import { splitList } from './traefik-labels.ts';

type Tree = Readonly<Record<string, unknown>>;

export interface Surroundings {
  readonly metadata: ObjectMeta;
  /** The reference by which the cluster finds a member of a chain. */
  reference(name: string): string;
  /** The name of the Compose service that Docker knows under another name. */
  readonly serviceNamed?: (host: string) => string | undefined;
  readonly readFile?: ((path: string) => string | undefined) | undefined;
}

/** Labels and files have the users themselves, and plain names in a chain. */
const writtenOptions: MiddlewareOption = {
  ...middlewareOptions,
  basicAuth: { ...middlewareOptions.basicAuth, users: 'texts', usersFile: 'text' },
  chain: { middlewares: 'texts' },
};

export function isTree(value: unknown): value is Tree {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Restores the case of names and the types of values. Anything unknown stays, so that the validation reports it. */
function typed(value: unknown, option: MiddlewareOption | undefined): unknown {
  const isScalar = typeof value !== 'object' || value === null;
  const text = isScalar ? `${value ?? ''}` : '';
  if (typeof option === 'object') {
    if (!isTree(value)) return isScalar && (text === '' || traefikFlag(text)) ? {} : value;
    const entries = Object.entries(value).map(([key, inner]) => {
      const [name = key, known] =
        Object.entries(option).find(([each]) => each.toLowerCase() === key.toLowerCase()) ?? [];
      return [name, typed(inner, known)];
    });
    return Object.fromEntries(entries);
  }
  if (option === 'headers' && isTree(value))
    return Object.fromEntries(Object.entries(value).map(([name, inner]) => [name, typed(inner, 'text')]));
  if (!isScalar) return value;
  if (option === 'texts' || option === 'ranges') return splitList(text);
  if (option === 'flag') return traefikFlag(text) ?? text;
  return option === 'count' && /^\d+$/.test(text) ? Number(text) : text;
}

export interface MiddlewareObjects {
  readonly middleware: RouteMiddleware;
  readonly secrets: readonly Secret[];
}

/** Converts one middleware of Traefik's dynamic configuration, or returns why that is impossible. */
export function middlewareObjects(
  written: unknown,
  { metadata, readFile, reference, serviceNamed }: Surroundings,
): MiddlewareObjects | string {
  const tree = typed(written, writtenOptions);
  const spec: Record<string, unknown> = isTree(tree) ? { ...tree } : {};
  const { basicAuth, chain, forwardAuth } = spec;
  if (isTree(forwardAuth) && typeof forwardAuth['address'] === 'string') {
    // In Swarm, `tasks.NAME` resolves to the replicas, as `NAME` does here.
    const address = forwardAuth['address'].replace(
      /^(https?:\/\/)(?:tasks\.(?=[\w-]+:|[\w-]*_))?([\w-]+)(?=[:/?]|$)/,
      (_all, scheme: string, host: string) => scheme + (serviceNamed?.(host) ?? host),
    );
    spec['forwardAuth'] = { ...forwardAuth, address };
  }
  const secrets: Secret[] = [];
  if (isTree(chain) && Array.isArray(chain['middlewares']))
    spec['chain'] = { ...chain, middlewares: chain['middlewares'].map((name) => ({ name: reference(`${name}`) })) };
  if (isTree(basicAuth)) {
    const { users = [], usersFile, ...rest } = basicAuth;
    const file = usersFile ? readFile?.(`${usersFile}`) : '';
    if (file === undefined) return `its usersFile ${usersFile} cannot be read; put its lines into the option users`;
    const lines = [file, users].flat().join('\n').trim();
    if (lines === '' && !rest['secret']) return 'it has no users; set the option users to the output of htpasswd';
    const name = `${metadata.name}.users`;
    spec['basicAuth'] = lines === '' ? rest : { ...rest, secret: name };
    const data = { users: base64Encode(new TextEncoder().encode(lines)) };
    if (lines !== '') secrets.push({ apiVersion: 'v1', kind: 'Secret', metadata: { ...metadata, name }, data });
  }
  const middleware: RouteMiddleware = { apiVersion: 'berth.dev/v1', kind: 'RouteMiddleware', metadata, spec };
  return [middleware, ...secrets].flatMap(objectErrors)[0]?.replace(/^spec\./, '') ?? { middleware, secrets };
}
