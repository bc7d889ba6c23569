import { expect, test } from 'vitest';
import { configSecrets, masked, podSecrets, secretContents } from '../src/index.ts';

const variables = {
  DATABASE_URL: 'postgres://app:S3cret#P@ss@db/app',
  QUEUE_URL: 'amqp://app:p%40ssw0rd@queue',
  WEBHOOK: 'https://hooks-eu-central-1-internal.test/incoming-notifications/T01/xoQ7rT2mVb9LkP4sWn8ZcY3d',
  DSN: 'https://0123456789abcdef0123456789abcdef@errors.test/1',
  PHRASE: 'ä "b" & c/d',
  PRICE: 'co$$t-center',
  KEY: '-----BEGIN KEY-----\nMIIEvQIBADAN\n-----END KEY-----',
  PIN_SECRET: 'open',
  PORT: '5432',
  NODE_ENV: 'production',
  POSTGRES_PASSWORD: 'postgres',
  DB_HOST: 'database',
  API: 'http://billing:8080',
};
const container = {
  name: 'web',
  env: Object.entries(variables).map(([name, value]) => ({ name, value })),
  args: ['redis-server', '--requirepass', 'sesame', '--maxmemory-policy', 'allkeys-lru'],
  startupProbe: { exec: { command: ['sh', '-c', 'mysqladmin -pletmein; curl web/?token=abcdef web/a1b2c3d4e5f6'] } },
};
const secrets = [
  ...podSecrets({ containers: [container] }),
  ...secretContents({ apiVersion: 'v1', kind: 'Secret', metadata: {}, data: { token: btoa('of-a-file\n') } }),
  ...configSecrets({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: {},
    data: { '.env': "LEVEL=verbose\nAPI_KEY='of-a-config'\nKEY_FILE=/run/key" },
  }),
];

test.each([
  ["input: 'postgres://app:S3cret#P@ss@db/app'", "input: '***'"],
  ['password S3cret#P@ss, or S3cret%23P%40ss', 'password ***, or ***'],
  ['p@ssw0rd p%40ssw0rd', '*** ***'],
  [JSON.stringify({ phrase: variables.PHRASE }), '{"phrase":"***"}'],
  ['\\u00e4 \\"b\\" \\u0026 c\\/d.', '***.'],
  [`?${new URLSearchParams({ q: variables.PHRASE })}&100%`, '?q=***&100%'],
  ['co$t-center', '***'],
  [
    'hooks-eu-central-1-internal.test: no response to /incoming-notifications/T01/xoQ7rT2mVb9LkP4sWn8ZcY3d',
    'hooks-eu-central-1-internal.test: no response to /incoming-notifications/T01/***',
  ],
  ['unknown project 0123456789abcdef0123456789abcdef', 'unknown project ***'],
  ['bad key MIIEvQIBADAN in -----BEGIN KEY-----', 'bad key *** in -----BEGIN KEY-----'],
  ['open: reopened', '***: reopened'],
  ['sesame letmein abcdef a1b2c3d4e5f6 of-a-file of-a-config', '*** *** *** *** *** ***'],
])('%s is masked', (text, expected) => {
  expect(masked(text, secrets)).toBe(expected);
});

test('what explains a failure stays', () => {
  const text = 'production: postgres at database:5432, http://billing:8080, allkeys-lru, verbose, /run/key, %ff%C3 \\x';
  expect(masked(text, secrets)).toBe(text);
});

test('a caller that knows the Compose file decides which variables are public', () => {
  const known = podSecrets({ containers: [container] }, (name) => name === 'PRICE');
  expect(masked('co$t-center database', known)).toBe('co$t-center ***');
});
