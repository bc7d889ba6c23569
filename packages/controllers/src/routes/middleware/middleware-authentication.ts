import { base64Decode, given, type RouteFilter, resources } from '@berth/api';
import { parseUsers } from '@berth/proxy';
import { authDestination } from '../inputs/auth-destination.ts';
import type { MiddlewareContext, OptionsOf } from './middleware-context.ts';

export function basicAuthFilters(
  { headerField, realm, removeHeader, secret: name }: OptionsOf<'basicAuth'>,
  { meter, namespace, refuse, view }: MiddlewareContext,
): readonly RouteFilter[] {
  const key = `${namespace}/${name}`;
  const secret = view.of(resources.secrets).get(key);
  if (secret === undefined)
    return refuse(`Secret ${key} does not exist; create it with the output of htpasswd in the key users`);
  const [data = '', ...others] = Object.values(secret.data ?? {});
  meter.charge({ steps: Math.ceil(data.length / 100) });
  const parsed =
    others.length > 0 ? { error: 'it has several keys' } : parseUsers(new TextDecoder().decode(base64Decode(data)));
  if ('error' in parsed)
    return refuse(`Secret ${key} must have one key with the output of htpasswd, but ${parsed.error}`);
  return [
    {
      type: 'basicAuth',
      realm: realm || 'traefik',
      users: parsed.users,
      ...given({ removeHeader, userHeader: headerField || undefined }),
    },
  ];
}

export function forwardAuthFilters(
  options: OptionsOf<'forwardAuth'>,
  context: MiddlewareContext,
): readonly RouteFilter[] {
  const { address = '', authRequestHeaders = [], authResponseHeadersRegex: pattern } = options;
  // The name of a Compose service may have underscores, and that of its Service has hyphens.
  const url = address.replace(/^https?:\/\/[\w-]+/, (start) => start.toLowerCase().replaceAll('_', '-'));
  const prefix = /^\^([\w-]+)(?:\.[*+]\$?)?$/.exec(pattern ?? '')?.[1];
  if (pattern && prefix === undefined)
    return context.refuse(
      `authResponseHeadersRegex is ${JSON.stringify(pattern.slice(0, 200))}, but must be a prefix such as ^X-Auth-; list other headers in authResponseHeaders`,
    );
  const destination = destinationOf(url, context);
  if ('refusal' in destination) return context.refuse(destination.refusal);
  const settings = given({
    requestHeaders: authRequestHeaders.length > 0 ? authRequestHeaders : undefined,
    responseHeaders: options.authResponseHeaders,
    responseHeaderPrefixes: prefix === undefined ? undefined : [prefix],
    cookies: options.addAuthCookiesToResponse,
    keepLocation: options.preserveLocationHeader,
    method: options.preserveRequestMethod ? 'request' : undefined,
    skipVerify: options.tls?.insecureSkipVerify,
  });
  return [{ type: 'forwardAuth', dialect: 'traefik', url, destination, ...settings }];
}

/** A host without dots is a Compose service. It is looked up in the same namespaces as a middleware. */
function destinationOf(
  url: string,
  { namespace, shared, view }: MiddlewareContext,
): ReturnType<typeof authDestination> {
  const [, scheme, name, rest = ''] = /^(https?:\/\/)([\w-]{1,63})([:/?].*)?$/.exec(url) ?? [];
  if (name === undefined) return authDestination(view, namespace, url);
  const searched = [...new Set([namespace, ...shared])];
  const owner = searched.find((each) => view.of(resources.services).get(`${each}/${name}`) !== undefined);
  if (owner !== undefined) return authDestination(view, namespace, `${scheme}${name}.${owner}.svc${rest}`);
  return {
    refusal: `address names the Service ${name}, which does not exist in the namespace ${searched.join(' or ')}; deploy it, or write ${name}.NAMESPACE.svc`,
  };
}
