export interface AuthUrl {
  readonly isTls: boolean;
  readonly host: string;
  readonly port: number;
  /** The value of the `Host` header. */
  readonly authority: string;
  /** With the query. */
  readonly path: string;
}

/** Undefined unless it is an HTTP URL with a host name or an IPv4 address. */
export function parseAuthUrl(url: string): AuthUrl | undefined {
  const parts = /^(https?):\/\/(([A-Za-z0-9][A-Za-z0-9.-]{0,252})(?::(\d{1,5}))?)(\/[!-~]*)?$/.exec(url);
  if (parts === null) return undefined;
  const [, scheme, authority = '', host = '', portText, path = '/'] = parts;
  const isTls = scheme === 'https';
  const port = Number(portText ?? (isTls ? 443 : 80));
  return port < 1 || port > 65_535 ? undefined : { isTls, host: host.toLowerCase(), port, authority, path };
}

export function checkedAuthUrl(url: string): AuthUrl {
  const parsed = parseAuthUrl(url);
  if (parsed === undefined) throw new Error(`the authentication URL ${url} was not checked`);
  return parsed;
}
