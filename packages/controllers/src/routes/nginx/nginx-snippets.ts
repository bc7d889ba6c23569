import type { HeaderValue, RouteFilter } from '@berth/api';
import { type AnnotationReader, hasKnownVariables, headerName } from '../annotations/annotation-reader.ts';
import { nginxPrefix } from '../annotations/annotation-row.ts';
import { refusal } from '../annotations/controller-annotations.ts';
import { type Directive, parseDirectives } from './nginx-syntax.ts';
import { locationOf, returned, rewriteRedirect, type SnippetLocation } from './snippet-responses.ts';

/** What a snippet does, if Berth can apply all its directives. */
export interface Snippet {
  /** An empty value removes the header. */
  readonly requestHeaders: HeaderValue[];
  /** In the order of nginx: `proxy_hide_header`, `add_header`, and the directives of the headers-more module. */
  readonly responseHeaders: Readonly<Record<'hidden' | 'added' | 'replaced', RouteFilter[]>>;
  readonly responses: RouteFilter[];
  readonly locations: SnippetLocation[];
  /** The headers of the authentication server's response, by the variable that `auth_request_set` gives them. */
  readonly authVariables: Map<string, string>;
  /** Those of them that request headers use. */
  readonly authHeaders: { readonly from: string; readonly to: string }[];
}

/** Returns false if the directive cannot be applied. */
type Handler = (snippet: Snippet, directive: Directive) => boolean;

/** A longer snippet is refused. */
const snippetLengthMax = 16_384;
const tuning =
  /^(?:access_log|error_log|log_not_found|server_tokens|tcp_nodelay|sendfile|keepalive_(?:timeout|requests)|(?:client_body|client_header|proxy)_buffer_size|large_client_header_buffers|proxy_(?:buffers|buffering|busy_buffers_size|cache_bypass|connect_timeout|http_version|max_temp_file_size|request_buffering))$/;
/** The proxy manages these headers itself, with the same result. */
const managedHeader =
  /^(?:upgrade (?:\$http_upgrade|websocket)|connection (?:upgrade|keep-alive|\$connection_upgrade|\$http_connection|)|content-length )$/i;

/** oauth2-proxy's way to pass on a second cookie, which nginx would drop. The proxy passes all cookies on. */
const secondCookie =
  /^[ \t]*auth_request_set \$(\w+) \$upstream_cookie_\w+;\s*access_by_lua_block \{\s*if ngx\.var\.\1 ~= "" then\s+ngx\.header\["Set-Cookie"\] = "\w+=" \.\. ngx\.var\.\1 \.\. ngx\.var\.auth_cookie:match\("\(; \.\*\)"\)\s+end\s*\}/m;

function added<T>(list: T[], item: T | undefined): boolean {
  if (item !== undefined) list.push(item);
  return item !== undefined;
}

function isPlainName(name: string): boolean {
  return headerName.test(name) && !/^-|[*$]/.test(name);
}

export function headerOf(name: string, value: string): HeaderValue | undefined {
  if (!isPlainName(name) || !hasKnownVariables(value)) return undefined;
  return { name, value, ...(value.includes('$') && { hasVariables: true }) };
}

/** An argument of the headers-more module: `NAME: VALUE`. */
function headerLine(line: string): HeaderValue | undefined {
  const [name = '', ...value] = line.split(':');
  return headerOf(name.trim(), value.join(':').trim());
}

const setRequestHeader: Handler = ({ authHeaders, authVariables, requestHeaders }, { words }) => {
  const [name = '', text = ''] = words;
  if (words.length !== 2) return false;
  const [variable = ''] = /\$\w+/.exec(text) ?? [];
  const source = authVariables.get(variable);
  if (source === undefined) return managedHeader.test(`${name} ${text}`) || added(requestHeaders, headerOf(name, text));
  if (!/^[a-z][a-z\d-]*$/i.test(name)) return false;
  authHeaders.push({ from: source.replaceAll('_', '-'), to: name });
  // The header receives the server's value first, and then the text around it.
  const value = text.replace(variable, `$http_${name.toLowerCase().replaceAll('-', '_')}`);
  return text === variable || added(requestHeaders, headerOf(name, value));
};

const replaceResponseHeaders: Handler = ({ responseHeaders }, { name, words }) =>
  words.map(headerLine).every((header) => {
    if (header === undefined) return false;
    const change = header.value === '' || name === 'more_clear_headers' ? { remove: [header.name] } : { set: [header] };
    return added(responseHeaders.replaced, { type: 'responseHeaders', ...change });
  });

const responseHandlers: Readonly<Record<string, Handler>> = {
  more_set_headers: replaceResponseHeaders,
  more_clear_headers: replaceResponseHeaders,
  proxy_hide_header: ({ responseHeaders }, { words }) =>
    words.every(isPlainName) && added(responseHeaders.hidden, { type: 'responseHeaders', remove: words }),
  add_header({ responseHeaders }, { words: [name = '', value, ...flags] }) {
    const header = value === undefined ? undefined : headerOf(name, value);
    if (header === undefined || !['', 'always'].includes(flags.join())) return false;
    return (
      value === '' ||
      added(responseHeaders.added, { type: 'responseHeaders', add: [header], successOnly: flags.length === 0 })
    );
  },
  rewrite: ({ responses }, { words }) => added(responses, rewriteRedirect(words)),
  return: ({ responses }, { words }) => added(responses, returned(words)),
};

const handlers = {
  'auth-snippet': { proxy_set_header: setRequestHeader },
  'server-snippet': {
    ...responseHandlers,
    location: ({ locations }, directive) => added(locations, locationOf(directive)),
    // Each location of ingress-nginx has these directives itself, and so does not inherit them.
    proxy_set_header: () => true,
    proxy_read_timeout: () => true,
    proxy_send_timeout: () => true,
    client_max_body_size: () => true,
  },
  'configuration-snippet': {
    ...responseHandlers,
    proxy_set_header: setRequestHeader,
    auth_request_set({ authVariables }, { words }) {
      const [, variable, source] = /^(\$\w+) \$upstream_http_(\w+)$/.exec(words.join(' ')) ?? [];
      if (variable !== undefined && source !== undefined) authVariables.set(variable, source.toLowerCase());
      return source !== undefined;
    },
    location({ responses }, directive) {
      const { ignoreCase, pattern, response } = locationOf(directive) ?? {};
      if (response?.type !== 'respond') return false;
      responses.unshift({ ...response, pathPattern: `${ignoreCase === true ? '(?i)' : ''}^${pattern}` });
      return true;
    },
  },
} satisfies Record<string, Record<string, Handler>>;

export function snippetOf(
  read: AnnotationReader,
  name: 'auth-snippet' | 'configuration-snippet' | 'server-snippet',
): Snippet {
  const snippet: Snippet = {
    requestHeaders: [],
    responseHeaders: { hidden: [], added: [], replaced: [] },
    responses: [],
    locations: [],
    authVariables: new Map(),
    authHeaders: [],
  };
  if (!read.has(name)) return snippet;
  const directives = read.value(
    name,
    `at most ${snippetLengthMax} characters of nginx directives, without Lua`,
    (text) => (text.length > snippetLengthMax ? undefined : parseDirectives(text.replace(secondCookie, ''))),
  );
  const known = new Map<string, Handler>(Object.entries(handlers[name]));
  const isApplied = (directive: Directive): boolean =>
    (directive.block !== undefined) === (directive.name === 'location') &&
    (known.get(directive.name)?.(snippet, directive) ?? tuning.test(directive.name));
  const [first] = directives?.filter((directive) => !isApplied(directive)) ?? [];
  if (first !== undefined) {
    const text = JSON.stringify([first.name, ...first.words].join(' ').slice(0, 100));
    read.errors.push(
      refusal(
        nginxPrefix + name,
        `replace the directive ${text} with an annotation or a RouteMiddleware, or move it to the application`,
      ),
    );
  }
  return snippet;
}
