import { literal } from './config-text.ts';

/** Early releases of version 2.4 write behind the input of `url_enc`, so `concat` copies it first. */
export const urlEncoding = 'concat(,),url_enc';

/** The variables of nginx that describe a request, as sample expressions. */
const samples: ReadonlyMap<string, string> = new Map([
  ['host', 'var(txn.host)'],
  ['server_name', 'var(txn.host)'],
  ['http_host', 'var(txn.authority)'],
  ['best_http_host', 'var(txn.authority)'],
  ['scheme', 'var(txn.scheme)'],
  ['pass_access_scheme', 'var(txn.scheme)'],
  ['server_port', 'var(txn.port)'],
  ['pass_port', 'var(txn.port)'],
  ['request_uri', 'var(txn.uri)'],
  ['escaped_request_uri', `var(txn.uri),${urlEncoding}`],
  ['uri', 'path'],
  ['args', 'query'],
  ['query_string', 'query'],
  ['request_method', 'method'],
  ['remote_addr', 'var(txn.client)'],
  ['binary_remote_addr', 'var(txn.client)'],
  ['proxy_add_x_forwarded_for', 'req.fhdr(x-forwarded-for)'],
  ['request_id', 'req.fhdr(x-request-id)'],
  ['req_id', 'req.fhdr(x-request-id)'],
]);

const variable = /(\$[a-z_]\w*|\$\{\w+\})/;

function sampleOf(text: string): string | undefined {
  const name = text.replaceAll(/[${}]/g, '');
  const [, family, member = ''] = /^(http|cookie|arg)_(\w{1,100})$/.exec(name) ?? [];
  if (samples.has(name) || family === undefined) return samples.get(name);
  if (family === 'http') return `req.fhdr(${member.replaceAll('_', '-')})`;
  return `${family === 'cookie' ? 'req.cook' : 'urlp'}(${member})`;
}

/** The variables in the text that the proxy does not know, and so leaves as they are. */
export function unknownVariables(text: string): string[] {
  return text.split(variable).filter((part, at) => at % 2 === 1 && sampleOf(part) === undefined);
}

/** The proxy sets these headers to the client's address. */
const clientSamples = ['var(txn.client)', 'req.fhdr(x-forwarded-for)', 'req.fhdr(x-real-ip)'];

/** A log-format expression for text with request variables. `client` replaces the samples of the client's address. */
export function withVariables(text: string, client?: string): string {
  const parts = text.split(variable).map((part, at) => {
    const sample = at % 2 === 1 ? sampleOf(part) : undefined;
    if (client !== undefined && clientSamples.includes(sample?.toLowerCase() ?? '')) return `%[${client}]`;
    return sample === undefined ? part && literal(part) : `%[${sample}]`;
  });
  return parts.join('') || literal('');
}
