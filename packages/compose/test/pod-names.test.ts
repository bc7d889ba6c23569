import type { Deployment } from '@berth/api';
import { expect, test } from 'vitest';
import { convert } from '../../../test/support/compose/converted.ts';

function converted(service: object) {
  const { errors, find, warnings } = convert(JSON.stringify({ services: { web: { image: 'a', ...service } } }));
  expect(errors).toEqual([]);
  return { warnings: warnings.join(), ...find<Deployment>('Deployment', 'web').spec.template };
}

test.each([
  [{ hostname: 'Mail.example.test' }, 'mail.example.test', /^$/],
  [{ hostname: 'mail', domainname: 'example.test' }, 'mail.example.test', /^$/],
  [{ hostname: 'mail' }, undefined, /^$/],
  [{ hostname: `mail.${'x'.repeat(60)}` }, undefined, /shortened to mail.*64/],
  [{ hostname: 'mail.test', network_mode: 'host' }, undefined, /shortened to mail/],
])('%j has the full host name %s', (service, name, warning) => {
  const { spec, warnings } = converted(service);
  expect([spec?.hostnameOverride, warnings]).toEqual([name, expect.stringMatching(warning)]);
});

test.each([
  [['CMD', 'wget', '-qO', '/dev/null', 'http://web/group'], 'web'],
  ['curl -f my_shop/health', 'my_shop'],
  ['pg_isready -h web', 'web'],
  ['nc -z web 80', 'web'],
  ['probe -addr=web:50051', 'web'],
  ['curl $$URL', 'web'],
  ['web status -U web', undefined],
  ['curl http://localhost/web http://web.test http://web-api', undefined],
])('for the health check %j, the name %s leads to its own pod', (check, names) => {
  const { metadata } = converted({
    container_name: 'my_shop',
    environment: { URL: 'http://web' },
    healthcheck: { test: check },
  });
  expect(metadata?.annotations?.['berth.dev/own-names']).toBe(names);
});
