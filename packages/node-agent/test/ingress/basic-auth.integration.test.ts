// Requires: haproxy

import type { BasicAuthFilter } from '@berth/api';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Entries, filtered, filteredInBlog, ProxyLab } from '../../../../test/support/node-agent/proxy-lab.ts';

const short = 'pä:ss word';
const long = '0123456789'.repeat(9);
/** Made with crypt(3) of libxcrypt, and with OpenSSL. */
const users = [
  ...[
    '$2y$05$abcdefghijklmnopqrstuuuH3JSkkWUZnvB5oNqfv7ddWuW/UE2iO',
    '$2a$04$0123456789ABCDEFGHIJKe3TnVlkoG3BONOxjieI5d/hAiiLLP9Te',
    '$1$saltsalt$SCuxi6OzTn5Nqft20w9/G0',
    '$5$salt$6G/N010hM1.IOJJMJZPogzkZhh.CBThJWFqYdktIf31',
    '$6$rounds=1000$0123456789abcdef$RrNW25/WiX35BFu50BLoYfGf4iT8rNzdcWwJHpHWI8xDA73oCAmDd8avb8vbS3j7tpgl10qYlqCV.3KDRbyQB.',
    '$apr1$pepper$yszd1oIqIcs/Z/4nb4JER1',
    '{SHA}/d0qRu2FYnX+4dqdYZ//rSg3RX4=',
  ].map((hash) => ({ hash, password: short })),
  ...[
    '$2y$05$abcdefghijklmnopqrstuuLkMZtUsVwf9Ptg/wgiNv8ZhtnAHnix.',
    '$2a$04$0123456789ABCDEFGHIJKeetKaU7zyo7tn2IeD2aa93blEICvBpFO',
    '$1$saltsalt$CmK9sIGxVkKqo1db8h60J0',
    '$5$salt$ntaasp8B8wAW5CrRLV8KavtRVgLjMhTOYkeASat9e..',
    '$6$rounds=1000$0123456789abcdef$6hPp9/wH8HODgiNJhJsRmK2MtrCeabUpzPlvgrNuUETiDpADgt8e2pzd/HiV7sK02ATeFe6GytkXorGovzscl1',
    '$apr1$pepper$5TD9Fxl0hkdg0vxf7Z/Ii/',
    '{SHA}6p92ADOO9qgUZPoAabyI9MFznG4=',
  ].map((hash) => ({ hash, password: long })),
].map((user, at) => ({ ...user, name: `user${at}` }));
const basic: BasicAuthFilter = { type: 'basicAuth', realm: 'The "shop"', users };

const tlsOnly = ['plain.test', 'notlocalhost', 'localhost.test', 'localhost', 'app.localhost'];

let lab: ProxyLab;
let entries: Entries;

const statusOf = async (host: string, auth: string) => (await lab.get(host, '/', { auth })).status;

beforeAll(async () => {
  lab = await ProxyLab.open();
  entries = {
    ...(await lab.service('a')),
    ...filtered('basic.test', basic),
    ...filtered('named.test', { ...basic, userHeader: 'X-User', removeHeader: true, exempt: ['127.0.0.2'] }),
    ...filtered('twice.test', basic, { ...basic, users: users.slice(1) }),
    ...filtered('costly.test', { ...basic, users: [{ name: 'ada', hash: `$2y$14$${'.'.repeat(53)}` }] }),
    ...Object.assign({}, ...tlsOnly.map((host) => filtered(host, { ...basic, needsTls: true }))),
    ...filteredInBlog('blog.test', basic),
  };
  await lab.serve(entries);
  expect(lab.warnings).toEqual([]);
});

afterAll(() => lab[Symbol.asyncDispose]());

test.each(users)('$hash admits only its password', async ({ name, password }) => {
  const statuses = [];
  for (const sent of [`x${password}`, password, '', password])
    statuses.push(await statusOf('basic.test', `${name}:${sent}`));
  expect(statuses).toEqual([401, 200, 401, 200]);
});

test.each([
  '',
  'Basic !',
  'Bearer a',
  `Basic ${btoa('user0')}`,
  `Basic ${btoa('nobody:a')}`,
  `Basic ${btoa(`user0:${'a'.repeat(9000)}`)}`,
])('unusable credentials get the challenge (%#)', async (authorization) => {
  expect(await lab.get('basic.test', '/', { headers: { authorization } })).toMatchObject({
    status: 401,
    headers: { 'www-authenticate': 'Basic realm="The \\"shop\\""' },
  });
});

test('each of two filters must admit the user', async () => {
  expect([await statusOf('twice.test', `user0:${short}`), await statusOf('twice.test', `user1:${short}`)]).toEqual([
    401, 200,
  ]);
});

test("the pod receives the checked user's name, and none from an exempt client", async () => {
  const forged = { 'x-user': 'root', x_user: 'root' };
  const { headers } = await lab.echo('named.test', '/', { auth: `user0:${short}`, headers: forged });
  expect([headers['x-user'], headers['x_user'], headers['authorization']]).toEqual(['user0', undefined, undefined]);
  const exempt = await lab.echo('named.test', '/', { auth: 'root:a', headers: forged, localAddress: '127.0.0.2' });
  expect(JSON.stringify(exempt)).not.toContain('root');
});

test('wrong passwords for a costly hash delay neither another namespace nor a known user', async () => {
  await statusOf('basic.test', `user0:${short}`);
  const answered = new Set<number>();
  const wrong = Array.from({ length: 9 }, async (_, at) => answered.add(await statusOf('costly.test', `ada:${at}`)));
  await Promise.race(wrong);
  expect([await statusOf('blog.test', `user1:${short}`), await statusOf('basic.test', `user0:${short}`)]).toEqual([
    200, 200,
  ]);
  expect([...answered]).toEqual([429]);
  await lab.restartAgent();
  await Promise.all(wrong);
  await lab.serve(entries);
});

test('while the agent is stopped, only passwords that were checked before are admitted', async () => {
  await statusOf('blog.test', `user2:${short}`);
  await lab.restartAgent();
  expect([await statusOf('blog.test', `user2:${short}`), await statusOf('blog.test', `user3:${short}`)]).toEqual([
    200, 503,
  ]);
  await lab.serve(entries);
  expect(await statusOf('blog.test', `user3:${short}`)).toBe(200);
});

test('a password that needs TLS is neither asked nor accepted over HTTP, except on localhost', async () => {
  const challenges = tlsOnly.map(async (host) => 'www-authenticate' in (await lab.get(host, '/')).headers);
  expect(await Promise.all(challenges)).toEqual([false, false, false, true, true]);
  expect(await Promise.all(tlsOnly.map((host) => statusOf(host, `user0:${short}`)))).toEqual([403, 403, 403, 200, 200]);
});
