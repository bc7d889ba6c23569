import type { ExternalAuth } from '@berth/api';
import { type AnnotationReader, hasKnownVariables } from '../annotations/annotation-reader.ts';
import { nginxPrefix } from '../annotations/annotation-row.ts';
import { type Snippet, snippetOf } from './nginx-snippets.ts';

export interface BasicAuthOptions {
  /** `NAME` or `NAMESPACE/NAME`. */
  readonly secret: string;
  readonly isMap: boolean;
  readonly realm: string;
  readonly exempt?: readonly string[];
}

export interface ForwardAuthOptions extends ExternalAuth {
  /** The ConfigMap with further headers for the server. */
  readonly headersFrom?: string;
}

export function basicAuthOf(read: AnnotationReader): BasicAuthOptions | undefined {
  if (!read.has('auth-type')) return undefined;
  read.matching('auth-type', '"basic"', /^basic$/);
  if (!read.has('auth-secret'))
    read.errors.push(
      `annotation ${nginxPrefix}auth-type needs ${nginxPrefix}auth-secret; name a Secret with the users`,
    );
  const secret = read.reference('auth-secret');
  const isMap = read.matching('auth-secret-type', '"auth-file" or "auth-map"', /^auth-(?:file|map)$/) === 'auth-map';
  const realm = read.matching('auth-realm', 'one line of text', /^.{0,256}$/) ?? '';
  return secret === undefined ? undefined : { secret, isMap, realm };
}

/** The host of the URL may be `$host`. */
export function forwardAuthOf(read: AnnotationReader, { authHeaders }: Snippet): ForwardAuthOptions | undefined {
  const url = read
    .template('auth-url', 'an http or https URL', /^https?:\/\/\S{1,2000}$/)
    ?.replace(/^(https?:\/\/[^/$]*)\$(?:best_)?http_host/, '$1$host')
    .replace(/^(https?:\/\/[^/?]*)\?/, '$1/?');
  if (url === undefined) {
    // The request headers would otherwise get values that the client has chosen.
    if (authHeaders.length > 0)
      read.errors.push(`auth_request_set in a snippet needs the annotation ${nginxPrefix}auth-url`);
    return undefined;
  }
  const given = (name: string, expected: string, pattern: RegExp) =>
    read.has(name) ? read.template(name, expected, pattern) : undefined;
  const signInUrl = read.value('auth-signin', 'a URL with only request variables such as $host', signInUrlOf);
  const signInParameter = given('auth-signin-redirect-param', 'a name', /^[\w.-]+$/);
  const method = given('auth-method', 'an HTTP method', /^[A-Z]+$/);
  const redirect = given('auth-request-redirect', 'a URL or a path', /^\S+$/);
  const headersFrom = read.reference('auth-proxy-set-headers');
  const responseHeaders = read.headerNames('auth-response-headers');
  const derived = {
    ...(method !== undefined && { 'X-Original-URI': '$request_uri', 'X-Scheme': '$scheme' }),
    ...(redirect !== undefined && { 'X-Auth-Request-Redirect': redirect }),
  };
  const setHeaders = [
    ...Object.entries(derived).map(([name, value]) => ({ name, value, hasVariables: true })),
    ...snippetOf(read, 'auth-snippet').requestHeaders,
  ];
  return {
    url,
    ...(signInUrl && { signInUrl }),
    ...(signInParameter && { signInParameter }),
    ...(method && { method }),
    ...(headersFrom && { headersFrom }),
    ...(responseHeaders && { responseHeaders }),
    ...(authHeaders.length > 0 && { renamedHeaders: authHeaders }),
    ...(setHeaders.length > 0 && { setHeaders }),
    ...(read.has('auth-always-set-cookie') && read.flag('auth-always-set-cookie') === true && { cookies: 'always' }),
  };
}

function signInUrlOf(text: string): string | undefined {
  if (!/^(?:(?:https?|\$scheme):\/)?\/\S{0,2000}$/.test(text)) return undefined;
  // Without `rd`, the proxy appends the original URL itself.
  return [text, text.replace(/[?&]rd=[^&]*$/, '')].find(hasKnownVariables);
}

/** A path alone could not lead back from another host, so such a sign-in server receives the whole URL. */
export function signInUrlFor(url: string, hosts: readonly string[]): string {
  const host = url.startsWith('/') ? '$host' : (url.split(/[/:?]/)[3] ?? '');
  return host.startsWith('$') || hosts.includes(host) ? url : url.replace(/[?&]rd=\$(?:escaped_)?request_uri$/, '');
}
