import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { required } from '../../schema/field.ts';
import { bytes, int32, nested, text } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';

/** Connection settings shared by admission webhooks and conversion webhooks. */

export interface ServiceReference {
  readonly namespace: string;
  readonly name: string;
  readonly path?: string;
  readonly port?: number;
}

export interface WebhookClientConfig {
  readonly url?: string;
  readonly service?: ServiceReference;
  readonly caBundle?: string;
}

/**
 * Each API group has its own message with the same fields. The caller decides where `checkClientConfig` runs, because
 * only it knows the field path.
 */
export function clientConfigMessage(
  group: 'admissionregistration' | 'apiextensions',
  check?: typeof checkClientConfig,
): Message<WebhookClientConfig> {
  const serviceReference: Message<ServiceReference> = message({
    name: `${group}.v1.ServiceReference`,
    description: 'A reference to the Service of a webhook.',
    fields: {
      namespace: required(text(1, 'The namespace of the Service.')),
      name: required(text(2, 'The name of the Service.')),
      path: text(3, 'The URL path to which requests are sent.', { keepZero: true }),
      port: int32(4, 'The port of the Service.', { keepZero: true, default: 443, min: 1, max: 65_535 }),
    },
  });
  return message({
    name: `${group}.v1.WebhookClientConfig`,
    description: 'How to connect to a webhook.',
    fields: {
      url: text(3, 'The URL of the webhook. Must begin with https://.', { keepZero: true }),
      service: nested(1, 'The Service of a webhook that runs in the cluster.', serviceReference),
      caBundle: bytes(
        2,
        "PEM-encoded CA certificates for verifying the webhook's certificate. Defaults to the system's CAs.",
      ),
    },
    ...(check === undefined ? {} : { check }),
  });
}

/** Validates a client config with Kubernetes' messages. `errors` must point at the field that holds it. */
export function checkClientConfig({ caBundle = '', service, url }: WebhookClientConfig, errors: FieldErrorList): void {
  if ((url === undefined) === (service === undefined)) errors.required('', 'exactly one of url or service is required');
  else if (url !== undefined) checkUrl(url, errors);
  else if (service?.path !== undefined) {
    const { path } = service;
    for (const error of pathErrors(path)) errors.invalid('service.path', path, error);
  }
  if (!isCertificate(caBundle))
    errors.invalid('caBundle', caBundle.slice(0, 40), 'unable to load root certificates: it holds none in PEM');
}

const form = '; desired format: https://host[/path]';

function checkUrl(url: string, errors: FieldErrorList): void {
  const [, scheme, user, host = '', , query, fragment] =
    /^([a-zA-Z][\w+.-]*):\/\/([^/?#@]*@)?([^/?#]*)([^?#]*)(\?[^#]*)?(#.*)?$/s.exec(url) ?? [];
  if (scheme?.toLowerCase() !== 'https') errors.invalid('url', url, `'https' is the only allowed URL scheme${form}`);
  else if (host === '') errors.invalid('url', url, `host must be specified${form}`);
  if (user !== undefined) errors.invalid('url', url, 'user information is not permitted in the URL');
  if (fragment !== undefined) errors.invalid('url', url, 'fragments are not permitted in the URL');
  if (query !== undefined) errors.invalid('url', url, 'query parameters are not permitted in the URL');
}

/** Each path segment must be a DNS subdomain. */
function pathErrors(path: string): readonly string[] {
  if (path === '' || path === '/') return [];
  if (!path.startsWith('/')) return ["must start with a '/'"];
  const steps = path
    .slice(1)
    .replace(/(?<=.)\/$/, '')
    .split('/');
  return steps.flatMap((step, index) => {
    if (step === '' || step === '/') return [`segment[${index}] may not be empty`];
    const error = checkDnsSubdomain(step);
    return error === undefined ? [] : [`segment[${index}]: ${error}`];
  });
}

/** A blank bundle is valid: manifests use a newline as a placeholder until the CA is injected. */
function isCertificate(base64: string): boolean {
  const pem = atob(base64).trim();
  return pem === '' || pem.includes('-----BEGIN CERTIFICATE-----');
}
