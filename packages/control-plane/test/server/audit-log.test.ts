import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { untilResult } from '@berth/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  ApiClient,
  freePorts,
  inMemory,
  startTestServer,
  temporaryDirectory,
} from '../../../../test/support/control-plane/running-server.ts';
import { parseAuditPolicy } from '../../src/audit/audit-settings.ts';
import type { Server } from '../../src/server.ts';

const policy = `
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [ResponseStarted]
rules:
  - level: None
    resources: [{ group: "", resources: [pods] }]
  - level: RequestResponse
    verbs: [create]
    namespaces: [default]
  - level: Metadata
    nonResourceURLs: ["/openapi*"]
`;

let directory: Awaited<ReturnType<typeof temporaryDirectory>>;
let server: Server;
let admin: ApiClient;
const core = '/api/v1/namespaces/default';
beforeAll(async () => {
  directory = await temporaryDirectory();
  const file = join(directory.path, 'policy.yaml');
  await writeFile(file, policy);
  const flags = ['--audit-policy', file, '--audit-log-size', '1', '--audit-log-keep', '2'];
  const ports = await freePorts(3);
  server = await startTestServer({
    name: 's1',
    dataDir: directory.path,
    ports,
    flags,
    openStore: inMemory().openStore,
  });
  await server.ready();
  admin = await ApiClient.admin(server);
  await admin.until(core, ({ status }) => status === 200);
});
afterAll(async () => {
  await server[Symbol.asyncDispose]();
  await directory[Symbol.asyncDispose]();
});

interface Line {
  readonly requestURI: string;
  readonly [field: string]: unknown;
}

async function linesAbout(path: string, name = 'audit.log'): Promise<readonly Line[]> {
  const text = await readFile(join(directory.path, name), 'utf8').catch(() => '');
  // A partly written line may follow the last newline.
  const lines = text.split('\n').slice(0, -1);
  return lines.map((line) => JSON.parse(line) as Line).filter(({ requestURI }) => requestURI.startsWith(path));
}

async function untilWritten(path: string): Promise<readonly Line[]> {
  return await untilResult(
    () => linesAbout(path),
    (found) => found.length > 0,
    20,
  );
}

test('records who did what, with request and response bodies if the policy requires them', async () => {
  const body = { metadata: { name: 'a' }, data: { x: 'y' } };
  const headers = { 'impersonate-user': 'jane', 'impersonate-group': 'system:masters' };
  await admin.send(`${core}/configmaps`, { method: 'POST', body, headers });
  expect(await untilWritten(`${core}/configmaps`)).toMatchObject([
    {
      level: 'RequestResponse',
      stage: 'ResponseComplete',
      verb: 'create',
      user: { username: 'berth-admin@s1' },
      impersonatedUser: { username: 'jane' },
      objectRef: { resource: 'configmaps', namespace: 'default', name: 'a', apiVersion: 'v1' },
      responseStatus: { code: 201 },
      requestObject: body,
      responseObject: { metadata: { name: 'a', uid: expect.any(String) } },
    },
  ]);
});

test('omits what the policy omits, and never logs a secret', async () => {
  await admin.get(`${core}/pods`);
  await admin.get(`${core}/configmaps`);
  const body = { metadata: { name: 's' }, stringData: { word: 'do not tell' } };
  await admin.send(`${core}/secrets`, { method: 'POST', body });
  await admin.get('/openapi/v3');
  await untilWritten('/openapi/v3');
  expect(await linesAbout(`${core}/pods`)).toEqual([]);
  expect(await linesAbout(`${core}/configmaps`)).toHaveLength(1);
  expect(await linesAbout(`${core}/secrets`)).toMatchObject([
    { level: 'Metadata', verb: 'create', objectRef: { name: 's' } },
  ]);
  expect(await readFile(join(directory.path, 'audit.log'), 'utf8')).not.toContain('do not tell');
});

test('includes audit annotations from admission', async () => {
  const labels = { 'pod-security.kubernetes.io/audit': 'restricted' };
  await admin.send(core, { method: 'PUT', body: { metadata: { name: 'default', labels } } });
  const template = { spec: { containers: [{ name: 'web', image: 'web:1' }] } };
  await admin.send(`${core}/podtemplates`, { method: 'POST', body: { metadata: { name: 'web' }, template } });
  expect(await untilWritten(`${core}/podtemplates`)).toMatchObject([
    { annotations: { 'pod-security.kubernetes.io/audit-violations': expect.stringContaining('runAsNonRoot') } },
  ]);
});

test('rotates a full file and keeps the configured number of files', async () => {
  const data = { x: 'x'.repeat(600_000) };
  for (let at = 0; at < 4; at += 1)
    await admin.send(`${core}/configmaps`, { method: 'POST', body: { metadata: { name: `large-${at}` }, data } });
  await expect.poll(async () => (await linesAbout(core, 'audit.log.2')).length).toBeGreaterThan(0);
  expect(await linesAbout(core, 'audit.log.3')).toEqual([]);
});

test('continues in a new file if the full one was removed', async () => {
  const create = (name: string, length: number) =>
    admin.send(`${core}/configmaps?fieldManager=${name}`, {
      method: 'POST',
      body: { metadata: { generateName: name }, data: { x: 'x'.repeat(length) } },
    });
  const isWritten = (name: string) => async () => {
    await create(name, 1);
    return (await linesAbout(`${core}/configmaps?fieldManager=${name}`)).length > 0;
  };
  await expect.poll(isWritten('before')).toBe(true);
  await rm(join(directory.path, 'audit.log'));
  await create('filling', 600_000);
  await expect.poll(isWritten('after')).toBe(true);
});

test.each([
  ['rules: [{ level: Everything }]', /rules\[0\]\.level: Unsupported value: "Everything"/],
  ['rules: [{ level: None, user: jane }]', 'unknown field "rules[0].user"'],
  ['kind: Policy', 'rules: Required value'],
])('a policy with %s is rejected with the name of the field', (text, message) => {
  expect(() => parseAuditPolicy(text)).toThrow(message);
});
