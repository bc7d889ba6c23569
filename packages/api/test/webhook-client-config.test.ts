import { type ApiObject, decodeObject, type Kind, resources, validateCreate } from '@berth/api';
import { describe, expect, test } from 'vitest';
import { sampleBody } from '../../../test/support/api/sample-objects.ts';

const { customResourceDefinitions, validatingWebhookConfigurations } = resources;

function errors(kind: Kind, name: string, fields: object): readonly string[] {
  const { object } = decodeObject(kind, { metadata: { name }, ...fields });
  return validateCreate(kind, object as ApiObject).map(({ body, path }) => `${path}: ${body}`);
}

/** The errors for a webhook's `clientConfig` in each kind that has one, without the path prefix. */
const kinds = {
  'an admission webhook': (clientConfig: object) => {
    const { webhooks } = sampleBody(validatingWebhookConfigurations) as { readonly webhooks: readonly object[] };
    const found = errors(validatingWebhookConfigurations, 'gate', { webhooks: [{ ...webhooks[0], clientConfig }] });
    return found.map((fault) => fault.replace('webhooks[0].clientConfig', '$'));
  },
  'a conversion webhook': (clientConfig: object) => {
    const { spec } = sampleBody(customResourceDefinitions) as { readonly spec: object };
    const conversion = { strategy: 'Webhook', webhook: { clientConfig, conversionReviewVersions: ['v1'] } };
    const found = errors(customResourceDefinitions, 'widgets.example.com', { spec: { ...spec, conversion } });
    return found
      .filter((fault) => fault.includes('onfig'))
      .map((fault) => fault.replace('spec.conversion.webhookClientConfig', '$'));
  },
};

const service = { namespace: 'n', name: 's' };

describe.each(Object.entries(kinds))('%s', (_name, errorsFor) => {
  test.each([
    ['a URL', { url: 'https://gate.example.com/a' }, []],
    ['a service with a path', { service: { ...service, path: '/a/b/' } }, []],
    ['a placeholder caBundle', { service, caBundle: btoa('\n') }, []],
    ['neither', {}, ['$: Required value: exactly one of url or service is required']],
    [
      'no TLS',
      { url: 'http://a/b' },
      [
        `$.url: Invalid value: "http://a/b": 'https' is the only allowed URL scheme; desired format: https://host[/path]`,
      ],
    ],
    [
      'a URL with a query',
      { url: 'https://a/b?c' },
      ['$.url: Invalid value: "https://a/b?c": query parameters are not permitted in the URL'],
    ],
    [
      'a path without a slash',
      { service: { ...service, path: 'a' } },
      [`$.service.path: Invalid value: "a": must start with a '/'`],
    ],
    [
      'an empty path segment',
      { service: { ...service, path: '/a//b' } },
      ['$.service.path: Invalid value: "/a//b": segment[1] may not be empty'],
    ],
    [
      'a caBundle without a certificate',
      { service, caBundle: 'eA==' },
      ['$.caBundle: Invalid value: "eA==": unable to load root certificates: it holds none in PEM'],
    ],
  ])('%s', (_title, clientConfig, expected) => {
    expect(errorsFor(clientConfig)).toEqual(expected);
  });
});
